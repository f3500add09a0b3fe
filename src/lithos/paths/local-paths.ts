import { repeater } from '../../base/repeater.ts';
import type { LocalBlockage, LocalPath, PathResult, PathsStatus } from './api.ts';
import { blame } from './firewalls.ts';
import { type Guests, openGuests } from './guests.ts';
import { findFirewalls } from './read-rules.ts';
import { lastingFailures, roundMs, type Streaks, streaksAfter } from './streak.ts';

export interface LocalPathsOptions {
  /** Null unless the packet filter is in effect. */
  readonly filter: () => { readonly hasTestDoor: boolean } | null;
  /** The paths between containers and doors have broken, or work again. */
  readonly changed: (isBroken: boolean) => void;
  readonly warn: (message: string) => void;
}

/** Tests the paths of containers within this host, to notice a firewall before an app does. */
export interface LocalPaths {
  /** Can be called repeatedly. */
  start(): void;
  status(): Omit<PathsStatus, 'unreachable'>;
  /** Reports even a single failure. Rejects if no test is possible. */
  testNow(): Promise<LocalBlockage | null>;
  close(): void;
}

/** A lasting blockage can get another cause, as when the first of two firewalls is corrected. */
const causeMs = 30_000;

export function localPaths({ filter, changed, warn }: LocalPathsOptions): LocalPaths {
  let guests: Guests | null = null;
  let streaks: Streaks<LocalPath> = new Map();
  let blocked: LocalBlockage | null = null;
  let isBroken = false;
  let blamedAtMs = 0;
  let phase: 'new' | 'started' | 'closed' = 'new';

  async function testAll(): Promise<ReadonlyMap<LocalPath, PathResult>> {
    const rules = filter();
    if (rules === null || phase === 'closed') return new Map();
    if (guests?.isIntact() === false) closeGuests();
    guests ??= openGuests();
    const { test } = guests;
    const paths: readonly LocalPath[] = rules.hasTestDoor ? ['door', 'router', 'outside'] : ['outside'];
    return new Map(await Promise.all(paths.map(async (path) => [path, await test(path)] as const)));
  }

  async function explain(paths: readonly LocalPath[]): Promise<LocalBlockage | null> {
    return paths.length === 0 ? null : { paths, ...blame(await findFirewalls()) };
  }

  const loop = repeater(async () => {
    const startMs = performance.now();
    streaks = streaksAfter(streaks, await testAll());
    // Doors react a round before it is a problem, because a detour costs little.
    const fails = (['door', 'router'] as const).some((path) => (streaks.get(path)?.count ?? 0) >= 2);
    if (fails !== isBroken && phase !== 'closed') changed(fails);
    isBroken = fails;
    const paths = [...lastingFailures(streaks).keys()];
    if (`${paths}` !== `${blocked?.paths}` || startMs - blamedAtMs >= causeMs) {
      blamedAtMs = startMs;
      blocked = await explain(paths);
    }
    return Math.max(0, startMs + roundMs - performance.now());
  }, warn);

  function closeGuests(): void {
    const former = guests;
    guests = null;
    former?.close();
  }

  return {
    start() {
      if (phase !== 'new' || filter() === null) return;
      phase = 'started';
      loop.wake();
    },
    status: () => ({ hasTestDoor: guests !== null && filter()?.hasTestDoor === true, blocked }),
    async testNow() {
      const results = await testAll();
      if (results.size === 0) throw new Error('the packet filter of the door-network is not in effect');
      streaks = new Map([...streaks].filter(([path]) => results.get(path) !== 'open'));
      if (streaks.size === 0) blocked = null;
      return explain([...streaksAfter(new Map(), results).keys()]);
    },
    close() {
      phase = 'closed';
      loop.stop();
      closeGuests();
    },
  };
}
