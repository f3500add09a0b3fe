import { expect, it } from 'vitest';
import { election } from '../../src/cluster/election/config.ts';
import type { ElectionMessage } from '../../src/cluster/election/message.ts';
import { knownSize, neededVotes } from '../../src/cluster/election/quorum.ts';
import { type ElectionState, startElection } from '../../src/cluster/election/state.ts';
import { type ElectionEvent, stepElection } from '../../src/cluster/election/step.ts';

const env = { nowMs: 1_000, wallMs: 1_800_000_000_000, random: () => 0.5 };
const peers = new Map(['b', 'c'].map((id) => [id, { id, lastReportDirectMs: 900, visible: true }]));

function told(state: ElectionState, from: string, message: ElectionMessage) {
  return stepElection(state, { kind: 'packet', from, message }, env);
}

it('a leader without a working scheduler steps down at once, and stands again only when it has one', () => {
  const at = (nowMs: number) => ({ ...env, nowMs });
  let { state } = stepElection(
    startElection({ ...election, peersFreshMs: 1e9 }, 'a', 1, env),
    { kind: 'peers', peers },
    env,
  );
  const tick = (nowMs: number) => {
    const result = stepElection(state, { kind: 'tick' }, at(nowMs));
    state = result.state;
    return result.effects.map((effect) => (effect.kind === 'send' ? effect.message.kind : effect.kind));
  };
  expect(tick(10_000)).toEqual(['ask', 'ask']);
  for (const kind of ['grant', 'vote'] as const) {
    const message =
      kind === 'grant'
        ? ({ kind, epoch: 1, life: 1 } as const)
        : ({ kind, epoch: 1, target: 'a', life: 1, schedule: null } as const);
    state = stepElection(state, { kind: 'packet', from: 'b', message }, at(10_010)).state;
  }
  expect(state.role.kind).toBe('leader');
  state = stepElection(state, { kind: 'willing', willing: false }, at(10_100)).state;
  expect(state).toMatchObject({ role: { kind: 'starting' }, counts: { steppedDown: 1 } });
  expect(tick(20_000)).toEqual([]);
  state = stepElection(state, { kind: 'willing', willing: true }, at(20_100)).state;
  expect(tick(30_000)).toEqual(['ask', 'ask']);
});

it('a forced leader keeps leading in any case', () => {
  const forced = startElection({ ...election, forceLeader: true }, 'a', 1, env);
  const known = stepElection(forced, { kind: 'peers', peers }, env).state;
  const leading = stepElection(known, { kind: 'tick' }, env).state;
  expect(leading.role.kind).toBe('leader');
  expect(stepElection(leading, { kind: 'willing', willing: false }, env).state.role.kind).toBe('leader');
});

it('a forced leader leads before it has a list of peers, and after a stall', () => {
  const forced = startElection({ ...election, forceLeader: true }, 'a', 1, env);
  const leading = stepElection(forced, { kind: 'tick' }, env).state;
  expect(leading.role.kind).toBe('leader');
  const known = stepElection(leading, { kind: 'peers', peers }, env).state;
  expect(stepElection(known, { kind: 'tick' }, { ...env, nowMs: env.nowMs + 600_000 }).state.role.kind).toBe('leader');
});

it('a host does not report a leader that it knows only from others', () => {
  const started = stepElection(startElection(election, 'a', 1, env), { kind: 'peers', peers }, env).state;
  const { state } = told(started, 'b', { kind: 'current', epoch: 3, leader: 'c' });
  expect(state.role).toMatchObject({ kind: 'follower', leader: 'c' });
  const { effects } = told(state, 'b', { kind: 'ask', epoch: 2, life: 7 });
  expect(effects).toEqual([{ kind: 'send', to: 'b', message: { kind: 'current', epoch: 3, leader: null } }]);

  const heard = told(state, 'c', { kind: 'ping', epoch: 3, schedule: null }).state;
  const again = told(heard, 'b', { kind: 'ask', epoch: 2, life: 7 });
  expect(again.effects).toEqual([{ kind: 'send', to: 'b', message: { kind: 'current', epoch: 3, leader: 'c' } }]);
});

it('a removed leader steps down at once and neither votes nor stands again until it is taken back', () => {
  const quick = { ...election, peersFreshMs: 1e9 };
  let { state } = stepElection(startElection(quick, 'a', 1, env), { kind: 'peers', peers }, env);
  const step = (event: ElectionEvent, nowMs: number) => {
    const result = stepElection(state, event, { ...env, nowMs });
    state = result.state;
    return result.effects;
  };
  step({ kind: 'tick' }, 10_000);
  step({ kind: 'packet', from: 'b', message: { kind: 'grant', epoch: 1, life: 1 } }, 10_010);
  step(
    { kind: 'packet', from: 'b', message: { kind: 'vote', epoch: 1, target: 'a', life: 1, schedule: null } },
    10_020,
  );
  expect(state.role.kind).toBe('leader');
  step({ kind: 'forgotten', forgotten: { ids: new Set(['a']), version: 2 } }, 10_030);
  expect(state).toMatchObject({ role: { kind: 'starting' }, counts: { steppedDown: 1 } });
  expect(step({ kind: 'tick' }, 30_000)).toEqual([]);
  const candidacy = { kind: 'vote', epoch: 9, target: 'b', life: 1, schedule: null, forgotten: 2 } as const;
  expect(step({ kind: 'packet', from: 'b', message: candidacy }, 30_010)).toEqual([]);
  step({ kind: 'forgotten', forgotten: { ids: new Set(), version: 3 } }, 30_020);
  expect(step({ kind: 'packet', from: 'b', message: { ...candidacy, forgotten: 3 } }, 30_030)).toHaveLength(1);
});

it('a host does not vote for a candidate with an older list of removed nodes, but for one of 0.1.0', () => {
  const started = stepElection(startElection(election, 'a', 1, env), { kind: 'peers', peers }, env).state;
  const forgotten = { ids: new Set(['d']), version: 5 };
  const { state } = stepElection(started, { kind: 'forgotten', forgotten }, env);
  const later = { ...env, nowMs: 9_000 };
  const asked = (message: ElectionMessage) =>
    stepElection(state, { kind: 'packet', from: 'b', message }, later).effects.map((effect) =>
      effect.kind === 'send' ? effect.message.kind : effect.kind,
    );
  expect(asked({ kind: 'ask', epoch: 2, life: 7, forgotten: 4 })).toEqual(['outdated']);
  expect(asked({ kind: 'vote', epoch: 2, target: 'b', life: 7, schedule: null, forgotten: 4 })).toEqual(['outdated']);
  expect(asked({ kind: 'ask', epoch: 2, life: 7, forgotten: 5 })).toEqual(['grant']);
  expect(asked({ kind: 'ask', epoch: 2, life: 7 })).toEqual(['grant']);
});

it('removed nodes do not count among those known before a restart', () => {
  const remembers = { ...election, remembered: 4, rememberedIds: ['b', 'c', 'd', 'e'] };
  const { state } = stepElection(
    startElection(remembers, 'a', 1, env),
    { kind: 'forgotten', forgotten: { ids: new Set(['d', 'x']), version: 2 } },
    env,
  );
  expect(knownSize(state, 2_000)).toBe(4);
  expect(neededVotes(state, 2_000)).toBe(3);
});

it('the only node of a cluster still leads after a stall', () => {
  const at = (nowMs: number) => ({ ...env, nowMs });
  const known = stepElection(startElection(election, 'a', 1, env), { kind: 'peers', peers: new Map() }, at(10_000));
  const { state } = stepElection(known.state, { kind: 'tick' }, at(10_000));
  expect(stepElection(state, { kind: 'tick' }, at(20_000)).state).toMatchObject({ role: { kind: 'leader' }, epoch: 1 });
});
