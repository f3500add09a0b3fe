import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { hashJson } from '../../src/base/canonical-json.ts';
import { startLeading } from '../../src/verwalter/decide/lead.ts';
import { type Effect, type Event, initialState } from '../../src/verwalter/decide/state.ts';
import { step } from '../../src/verwalter/decide/step.ts';
import type { Leadership, Member } from '../../src/verwalter/ports.ts';
import { tickDelayMs } from '../../src/verwalter/round/tick-delay.ts';

const peerId = '1'.repeat(32);
const initial = initialState({ selfId: '0'.repeat(32), roundIntervalMs: 5000, maxShrink: 0.5 }, null);
const stampOf = (version: number) => ({ hash: hashJson({ version }), timestamp: version, origin: peerId });

function cluster(role: Leadership['role'], version: number): Event {
  const schedule = version === 0 ? null : stampOf(version);
  const names = { id: peerId, addr: '127.0.0.2:8379', hostname: 'n1', name: 'n1' };
  const peer: Member = { ...names, knownSince: 0, lastReportDirect: 1e9, liveness: 'alive', schedule, errors: 0 };
  const leadership: Leadership =
    role === 'follower' ? { role, epoch: 1, leaderId: peerId, schedule } : { role, epoch: 1 };
  return { kind: 'cluster', leadership, members: [peer] };
}

function answerTo(effect: Effect, succeeds: boolean): readonly Event[] {
  if (effect.kind === 'start-round') {
    const { round } = effect;
    if (!succeeds) return [{ kind: 'round-failed', round, error: 'no' }];
    return [{ kind: 'round-done', round, data: {}, hash: hashJson({}), answers: {} }];
  }
  if (effect.kind !== 'fetch') return [];
  const { request } = effect;
  if (!succeeds) return [{ kind: 'fetch-failed', request, error: 'no' }];
  const version = effect.hash === stampOf(1).hash ? 1 : 2;
  return [{ kind: 'fetched', request, body: { ...stampOf(version), data: { version } } }];
}

it('lets an idle node sleep for 5 s', () => {
  expect(tickDelayMs(initial, 0)).toBe(5000);
});

it('wakes a leader when its next round is due', () => {
  const leading = startLeading(initial, 1, [], { nowMs: 1015, wallMs: 0, random: () => 0 });
  expect(tickDelayMs(leading, 1000)).toBe(15);
});

it('skips only ticks that would have no effect', async () => {
  const period = fc.record({
    role: fc.constantFrom('leader', 'leader', 'follower', 'none'),
    version: fc.nat(2),
    succeeds: fc.boolean(),
    steps: fc.nat(40),
  });
  await fc.assert(
    fc.property(fc.array(period, { maxLength: 6 }), (periods) => {
      let state = initial;
      let nowMs = 0;
      const stepAt = (event: Event, ms: number) => step(state, event, { nowMs: ms, wallMs: ms, random: () => 0.9 });
      const events: Event[] = [];
      for (const { role, version, succeeds, steps } of periods) {
        events.push(cluster(role, version), { kind: 'changed', reason: 'scheduler' });
        for (let count = 0; count < steps; count++) {
          const result = stepAt(events.shift() ?? { kind: 'tick' }, nowMs);
          state = result.state;
          events.push(...result.effects.flatMap((effect) => answerTo(effect, succeeds)));
          const delayMs = tickDelayMs(state, nowMs);
          if (delayMs > 100) expect(stepAt({ kind: 'tick' }, nowMs + delayMs - 1).effects).toEqual([]);
          nowMs += delayMs;
        }
      }
    }),
    { numRuns: 500 },
  );
});
