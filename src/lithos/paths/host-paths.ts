import { repeater } from '../../base/repeater.ts';
import type { DoorTable } from '../doors/api.ts';
import { isTestDoorTaken, type PathResult, sampleDoors, testDoor } from './api.ts';
import { connectToDoor, testConnection } from './echo.ts';
import { dueHosts, failedAlready, failuresAfter, reachRoundMs, unreachableOf } from './reach.ts';

export interface HostPathsOptions {
  /** Null unless the packet filter is in effect. */
  readonly table: () => DoorTable | null;
  /** As the previous tree has left them. */
  readonly unreachable: readonly string[];
  readonly changed: (unreachable: readonly string[]) => void;
  readonly warn: (message: string) => void;
}

/** Tests the doors of the other hosts. The tree does this, so that doors avoid a broken path without agent or leader. */
export interface HostPaths {
  /** Call when the table may have changed. */
  start(): void;
  close(): void;
}

/** The test door also refuses while the tree of its host is down. Only then do the doors of apps have to decide. */
async function testHost(table: DoorTable | null, address: string): Promise<PathResult> {
  const test = (port: number): Promise<PathResult> =>
    testConnection(connectToDoor(table, address, port), 'connect', reachRoundMs);
  const result = await test(testDoor);
  if (result !== 'refused') return result;
  const awake = (table?.doors ?? []).filter(({ remote, sleep }) => remote[address] && sleep === undefined);
  const results = await Promise.all(awake.slice(0, sampleDoors).map(({ port }) => test(port)));
  return results.includes('open') ? 'open' : result;
}

export function hostPaths({ table, unreachable, changed, warn }: HostPathsOptions): HostPaths {
  let failures = failedAlready(unreachable);
  let told = unreachable;
  let round = 0;
  let phase: 'idle' | 'testing' | 'closed' = 'idle';

  function waysOf(current: DoorTable | null): readonly string[] {
    return isTestDoorTaken(current) ? [] : (current?.ways ?? []);
  }

  function tell(ways: readonly string[]): void {
    const now = unreachableOf(ways, failures);
    if (phase === 'closed' || `${now}` === `${told}`) return;
    told = now;
    changed(now);
  }

  const loop = repeater(async () => {
    const [startMs, current] = [performance.now(), table()];
    const ways = waysOf(current);
    if (current !== null) {
      failures = new Map([...failures].filter(([address]) => ways.includes(address)));
      tell(ways);
    }
    if (ways.length === 0) {
      if (phase === 'testing') phase = 'idle';
      return null;
    }
    const tests = dueHosts(ways, failures, round++).map(async (address) => {
      const result = await testHost(current, address);
      failures = failuresAfter(failures, address, result);
      tell(ways);
    });
    await Promise.all(tests);
    return Math.max(0, startMs + reachRoundMs - performance.now());
  }, warn);

  return {
    start() {
      if (phase !== 'idle' || table() === null || waysOf(table()).length + told.length === 0) return;
      phase = 'testing';
      loop.wake();
    },
    close() {
      phase = 'closed';
      loop.stop();
    },
  };
}
