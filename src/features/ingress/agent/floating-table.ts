// Tells the tree of this host which addresses float, and between which routers.
import { isDeepStrictEqual } from 'node:util';
import { repeater } from '../../../base/repeater.ts';
import type { FloatingAddress, FloatingObstacle, FloatingTable } from '../../../lithos/floating/api.ts';
import type { RouterHost } from '../routers.ts';
import type { Entry } from './entry.ts';

export interface FeederOptions {
  readonly id: string;
  /** Null: this agent lacks the knowledge, so the tree keeps what it has. */
  readonly addresses: () => readonly FloatingAddress[] | null;
  readonly routers: () => readonly RouterHost[];
  readonly hasSites: () => boolean;
  readonly entry: (own: RouterHost, isKnown: boolean) => Promise<Entry>;
  readonly put: (table: FloatingTable) => Promise<void>;
  readonly log: (line: string) => void;
}

const noAddresses: FloatingTable = { addresses: [], own: '0.0.0.0', peers: [], port: null, isDrained: false };
/** A tree that could not store the table forgets it at a restart. */
const repeatMs = 10_000;
/** nginx starts with the first site. Checks before that would take the address off all hosts. */
const routerStartMs = 15_000;
const enterAgainMs = 3_000;

export interface TableFeeder {
  follow(): void;
  /** Why it holds the table back. */
  obstacle(): FloatingObstacle | null;
  stop(): void;
}

export function tableFeeder(options: FeederOptions): TableFeeder {
  let entry: Entry | null = null;
  let wasRouterFirst = false;
  const ownRouter = (): RouterHost | undefined => options.routers().find(({ id }) => id === options.id);
  let sent: FloatingTable | null = null;
  let checkFromMs = 0;

  function table(): FloatingTable | null {
    const addresses = options.addresses();
    const own = ownRouter();
    if (addresses?.length === 0) wasRouterFirst = own !== undefined;
    if (addresses === null || addresses.length === 0) return addresses && noAddresses;
    const all = options.routers();
    if (own === undefined) return null;
    checkFromMs = options.hasSites()
      ? Math.min(checkFromMs, performance.now() + routerStartMs)
      : Number.POSITIVE_INFINITY;
    return {
      addresses,
      own: own.address,
      // A replacement may have got the address of a lost host.
      peers: [...new Set(all.map(({ address }) => address))].filter((address) => address !== own.address).sort(),
      port: performance.now() < checkFromMs ? null : own.port,
      isDrained: own.isDrained,
    };
  }

  const loop = repeater(
    async () => {
      sent = table();
      // Other problems report a tree that is down or old.
      if (sent === noAddresses) {
        entry = null;
        return options.put(sent).then(
          () => null,
          () => repeatMs,
        );
      }
      const own = ownRouter();
      if (sent !== null && own !== undefined && !entry?.mayEnter) {
        entry = await options.entry(own, wasRouterFirst);
        // The table may have changed during the test.
        return entry.mayEnter ? 0 : enterAgainMs;
      }
      if (sent !== null) await options.put(sent);
      return sent && repeatMs;
    },
    (problem) => options.log(`floating addresses: ${problem}`),
  );

  return {
    follow() {
      if (!isDeepStrictEqual(table(), sent)) loop.wake();
    },
    obstacle: () => (entry === null || entry.mayEnter ? null : entry.obstacle),
    stop: loop.stop,
  };
}
