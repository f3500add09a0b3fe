import { describe, expect, it } from 'vitest';
import type { LogState } from '../../../src/apps/model/durability.ts';
import type { VolumeState } from '../../../src/apps/model/volume-state.ts';
import {
  type GuardState,
  released,
  type Sight,
  stallMs,
  stepGuard,
  unguarded,
  unseen,
} from '../../../src/apps/storage/durability/guard-step.ts';
import { releasedOf, stepRelease, stepSeal, storedBallots } from '../../../src/apps/storage/durability/vote-step.ts';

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

describe('the fence of a database', () => {
  const doubt = { position: 100, sinceMs: 0 };
  const alone = { awaited: 5, received: null };

  it.each<[string, Parameters<typeof step>, boolean]>([
    ['closes 12 s after the last word of the receiver', [synchronous, alone, { doubt }, 12_000], true],
    ['and not earlier', [synchronous, alone, { doubt }, 11_999], false],
    ['also after this host has voted for the release', [{}, { awaited: 4 }, { doubt }, 12_000], true],
    ['stays open while the receiver advances', [synchronous, { awaited: 5, position: 200 }, { doubt }, 60_000], false],
    ['and for unprotected commits', [{}, { received: null }, { doubt }, 60_000], false],
    ['and during a restart', [synchronous, { ...alone, isReachable: false }, { doubt }, 60_000], false],
    [
      'does not open because its own door is shut',
      [synchronous, { ...alone, isReachable: false }, unseen({ ...unguarded, doubt, isFenced: true }), 60_000],
      true,
    ],
  ])('%s', (_, given, isFenced) => {
    expect(step(...given).state.isFenced).toBe(isFenced);
  });

  it('stays open with strict while a majority confirms the holder', () => {
    const strict = { ...synchronous, strict: true } as const;
    const { state, effect } = step(strict, alone, { doubt }, stallMs);
    expect(effect).toEqual(release(0));
    expect(step(strict, alone, released(state, 0), 12_000).state).toMatchObject({ isFenced: false, released: 0 });
  });
});

describe('the votes on a log', () => {
  const known = { id: 'v', host: 'a', host_id: 'a', generation: 1, since: 0 };
  const failover: VolumeState = {
    ...known,
    host_id: 'b',
    generation: 2,
    basis: { epoch: 5, generation: 1, from: 'a' },
  };
  const request = { hostId: 'a', volume: 'shop/data', id: 'v', epoch: 5 };

  it('never go back, and are refused after a failover', () => {
    expect(stepRelease({ v: 4 }, known, request)).toEqual({ v: 5 });
    expect(stepRelease({ v: 6 }, known, request)).toEqual({ v: 6 });
    expect(stepRelease({}, failover, request)).toBe(null);
  });

  it('either release or seal an epoch, until a later generation has it', () => {
    expect(stepSeal({ v: 5 }, failover)).toEqual({ v: 5 });
    const sealed = stepSeal({ v: 4 }, failover);
    expect(stepRelease(sealed, known, request)).toBe(null);
    expect(stepRelease(sealed, known, { ...request, epoch: 6 })).toMatchObject({ v: 6 });
    expect(stepRelease(sealed, failover, { ...request, hostId: 'b' })).toMatchObject({ v: 5 });
    expect(stepRelease(sealed, { ...known, generation: 3 }, request)).toMatchObject({ v: 5 });
  });

  it.each(['', '{"v": "5"}', '[]'])('cover all epochs so far if their file has %j', (text) => {
    expect(
      releasedOf(
        storedBallots(() => text, 1_000),
        'v',
      ),
    ).toBeGreaterThan(1_000);
  });
});
