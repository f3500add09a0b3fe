import { describe, expect, it } from 'vitest';
import type { LogState } from '../../../src/apps/model/durability.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import {
  type GuardState,
  type Sight,
  stallMs,
  stepGuard,
  unguarded,
} from '../../../src/apps/storage/durability/guard-step.ts';
import { releasedOf, stepRelease, storedReleases } from '../../../src/apps/storage/durability/releases.ts';

function step(log: Partial<LogState>, sight: Partial<Sight>, state: Partial<GuardState> = {}, nowMs = 0) {
  return stepGuard(
    { ...unguarded, ...state },
    {
      log: { epoch: 5, host: 'b', state: 'unprotected', since: 0, ...log },
      sight: { awaited: null, position: 100, received: 100, isReachable: true, isLax: false, ...sight },
      voted: 0,
      nowMs,
    },
  );
}

const synchronous = { state: 'synchronous' } as const;
const release = (epoch: number) => ({ kind: 'release', epoch });
const awaits = (epoch: number | null) => ({ kind: 'await', epoch });
const rest = { kind: 'rest' };
const behind = { behind: { position: 100, sinceMs: -stallMs } };

describe('the guard of a database', () => {
  it.each<[string, Parameters<typeof step>, object]>([
    ['does not wait for an absent receiver', [{}, { received: null }], rest],
    ['nor for one that is far behind', [{}, { position: 2 ** 30 }], rest],
    ['waits for one that has caught up', [{}, {}], awaits(5)],
    ['waits for an absent one with strict', [{ strict: true }, { received: null }], awaits(5)],
    ['does not return to a released epoch', [{}, {}, { released: 5 }], rest],
    ['asks for the votes before it leaves an epoch', [{}, { awaited: 4 }], release(4)],
    ['also one that the schedule does not know yet', [{}, { awaited: 6 }], release(6)],
    ['and leaves it after them', [{}, { awaited: 4, received: null }, { released: 4 }], awaits(null)],
    ['releases a receiver that stalls', [synchronous, { awaited: 5, received: 99 }, behind], release(5)],
    ['but not with strict', [{ ...synchronous, strict: true }, { awaited: 5, received: 99 }, behind], rest],
    ['nor one that advances', [synchronous, { awaited: 5, position: 200 }, behind], rest],
    ['nor during a restart', [synchronous, { awaited: 5, received: null, isReachable: false }, behind], rest],
    ['releases an epoch whose setting somebody has removed', [synchronous, {}], release(5)],
    ['or that a setting makes useless', [synchronous, { awaited: 5, isLax: true }], release(5)],
  ])('%s', (_, given, effect) => {
    expect(step(...given).effect).toMatchObject(effect);
  });

  it('confirms an epoch only when the receiver has all commits that have not waited', () => {
    const barrier = { barrier: { epoch: 5, position: 100 } };
    expect(step({}, { awaited: 5 })).toMatchObject({ state: { confirmed: undefined }, effect: { kind: 'barrier' } });
    expect(step({}, { awaited: 5, received: 99 }, barrier).state.confirmed).toBe(undefined);
    expect(step({}, { awaited: 5 }, barrier).state.confirmed).toBe(5);
  });
});

describe('the votes on a log', () => {
  const identities = { data: { id: 'v', host: 'a', host_id: 'a', lease: 'one' } };
  const schedule = { apps: { shop: { volumes: { data: 'a' }, identities } } } as unknown as AppsState;
  const request = { hostId: 'a', volume: 'shop/data', id: 'v', lease: 'one', epoch: 5 };

  it('never go back, and are refused after a failover', () => {
    expect(stepRelease({ v: 4 }, schedule, 'one', request)).toEqual({ v: 5 });
    expect(stepRelease({ v: 6 }, schedule, 'one', request)).toEqual({ v: 6 });
    expect(stepRelease({}, schedule, 'two', request)).toBe(null);
    expect(stepRelease({}, schedule, undefined, { ...request, hostId: 'b' })).toBe(null);
  });

  it.each(['', '{"v": "5"}', '[]'])('cover all epochs so far if their file has %j', (text) => {
    expect(
      releasedOf(
        storedReleases(() => text, 1_000),
        'v',
      ),
    ).toBeGreaterThan(1_000);
  });
});
