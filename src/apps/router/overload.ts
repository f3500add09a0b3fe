// Remembers whose requests the router has refused for lack of connections, and finds the apps that have them.
import { readFile } from 'node:fs/promises';
import type { RouterLimits } from './capacity.ts';
import { type Location, locationsOf, type Routing } from './routing.ts';

export interface Overload extends Pick<RouterLimits, 'app' | 'shared'> {
  /** The apps with refused requests in the last 30 s. */
  readonly refused: readonly string[];
  /** The apps that had a large part of the connections at that time, the largest first. */
  readonly holders: readonly { readonly app: string; readonly connections: number }[];
}

export interface OverloadWatch {
  /** Takes new lines of the request log of an app. */
  note(app: string, lines: string): void;
  /** Counts the connections, if requests have been refused since the last count and that is not too recent. */
  measure(routing: Routing, limits: RouterLimits): Promise<void>;
  current(): Overload | null;
}

/** The template ends the line of a refused request with this. */
const refusalMark = '" full\n';
const rememberedMs = 30_000;
/** The list of sockets is long when it is needed. */
const measureMs = 10_000;

export function overloadWatch(): OverloadWatch {
  const refusedAtMs = new Map<string, number>();
  let measured: (Omit<Overload, 'refused'> & { readonly atMs: number }) | null = null;
  let isDue = false;

  return {
    note(app, lines) {
      if (!lines.includes(refusalMark)) return;
      refusedAtMs.set(app, performance.now());
      isDue = true;
    },
    async measure(routing, { app, shared }) {
      if (!isDue || (measured !== null && performance.now() - measured.atMs < measureMs)) return;
      isDue = false;
      const holders = holdersIn(await readFile('/proc/net/tcp', 'latin1'), locationsOf(routing), shared);
      // The clients may have left since the refusal.
      const known = holders.length === 0 && measured !== null ? measured.holders : holders;
      measured = { app, shared, holders: known, atMs: performance.now() };
    },
    current() {
      for (const [app, atMs] of refusedAtMs) if (performance.now() - atMs > rememberedMs) refusedAtMs.delete(app);
      if (refusedAtMs.size === 0) measured = null;
      if (measured === null) return null;
      const { app, shared, holders } = measured;
      return { app, shared, holders, refused: [...refusedAtMs.keys()].sort() };
    },
  };
}

/** Counts the established connections to doors in the text of /proc/net/tcp. */
export function holdersIn(
  sockets: string,
  locations: readonly Pick<Location, 'app' | 'door'>[],
  shared: number,
): Overload['holders'] {
  const apps = new Map(locations.map(({ app, door }) => [door, app]));
  const counts = new Map<string, number>();
  for (const [, port = ''] of sockets.matchAll(/:([\dA-F]{4}) 01 /g)) {
    const app = apps.get(Number.parseInt(port, 16));
    if (app !== undefined) counts.set(app, (counts.get(app) ?? 0) + 1);
  }
  return [...counts]
    .map(([app, connections]) => ({ app, connections }))
    .filter(({ connections }) => connections >= shared / 10)
    .sort((a, b) => b.connections - a.connections);
}
