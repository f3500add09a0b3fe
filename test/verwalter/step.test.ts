import { describe, expect, it } from 'vitest';
import { hashJson } from '../../src/base/canonical-json.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { type Effect, type Event, initialState, type State } from '../../src/verwalter/decide/state.ts';
import { step } from '../../src/verwalter/decide/step.ts';
import type { Leadership, Member } from '../../src/verwalter/ports.ts';
import { type Schedule, stampOf } from '../../src/verwalter/schedule/schedule.ts';

const self = '0'.repeat(32);
const ids = ['1', '2', '3'].map((digit) => digit.repeat(32)) as [string, string, string];
const wallStart = 1_800_000_000_000;

const scheduleOf = (data: JsonObject, timestamp: number, origin: string): Schedule => ({
  timestamp,
  hash: hashJson(data),
  origin,
  data,
});
const member = (index: number, more: Partial<Member> = {}): Member => ({
  id: ids[index] ?? '',
  addr: `10.0.0.${index + 1}:8379`,
  hostname: `n${index + 1}`,
  name: `n${index + 1}`,
  knownSince: wallStart - 1000,
  lastReportDirect: wallStart - 1000,
  liveness: 'alive',
  schedule: null,
  errors: 0,
  ...more,
});
const leader = (epoch: number): Leadership => ({ role: 'leader', epoch });
const follower = (index: number, epoch: number): Leadership => ({
  role: 'follower',
  epoch,
  leaderId: ids[index] ?? '',
  schedule: null,
});

/** A node with a clock that the test controls. */
const node = (stored: Schedule | null = null, isLost = false) => {
  let state: State = initialState({ selfId: self, roundIntervalMs: 5000, maxShrink: 0.5 }, stored, isLost);
  let nowMs = 0;
  let clockMs = wallStart;
  const send = (event: Event): Effect[] => {
    const result = step(state, event, { nowMs, wallMs: clockMs + nowMs, random: () => 0.5 });
    state = result.state;
    return [...result.effects];
  };
  const ofType = <T extends Effect['kind']>(type: T, effects: readonly Effect[]): Extract<Effect, { kind: T }>[] =>
    effects.filter((effect): effect is Extract<Effect, { kind: T }> => effect.kind === type);
  return {
    state: () => state,
    send,
    ofType,
    /** Followers have received the leader's stamp directly from it. */
    cluster(given: Leadership, members: readonly Member[] = []): Effect[] {
      const told = given.role === 'follower' ? members.find(({ id }) => id === given.leaderId)?.schedule : null;
      const leadership = given.role === 'follower' ? { ...given, schedule: told ?? null } : given;
      return send({ kind: 'cluster', leadership, members });
    },
    /** Ticks every 100 ms and returns all effects. */
    wait(ms: number): Effect[] {
      const effects: Effect[] = [];
      for (let waited = 0; waited < ms; waited += 100) {
        nowMs += 100;
        effects.push(...send({ kind: 'tick' }));
      }
      return effects;
    },
    now: () => nowMs,
    setClock(ms: number) {
      clockMs += ms;
    },
  };
};
type Node = ReturnType<typeof node>;

const startOf = (test: Node, effects: readonly Effect[]) => {
  const [round, ...more] = test.ofType('start-round', effects);
  if (round === undefined || more.length > 0) throw new Error(`${more.length + (round ? 1 : 0)} rounds`);
  return round;
};
const finish = (test: Node, round: number, data: JsonObject, answers: JsonObject = {}): Effect[] =>
  test.send({ kind: 'round-done', round, data, hash: hashJson(data), answers });
/** A single node that leads and has finished its first round. */
const leading = (): Node => {
  const test = node();
  test.cluster(leader(1));
  finish(test, startOf(test, test.wait(2000)).round, { a: 1 });
  return test;
};

describe('a new leader', () => {
  it('that is alone decides after two seconds, with its stored schedule as parent', () => {
    const stored = scheduleOf({ old: true }, 5, ids[0]);
    const test = node(stored);
    test.cluster(leader(1));
    expect(test.wait(1900)).toEqual([]);
    const round = startOf(test, test.wait(100));
    expect(round.parents).toEqual([stored]);
    expect(round.parentsMeta).toEqual([{ ...stampOf(stored), holders: [self] }]);
  });

  it('never renders a stored schedule before the cluster confirms it', () => {
    const test = node(scheduleOf({ old: true }, 5, ids[0]));
    const effects = [...test.cluster(leader(1)), ...test.wait(10_000)];
    expect(test.ofType('render', effects)).toEqual([]);
  });

  it('waits at most 15 s for a fresh peer to report', () => {
    const test = node();
    test.cluster(leader(1), [member(0)]);
    expect(test.ofType('start-round', test.wait(14_900))).toEqual([]);
    startOf(test, test.wait(100));
  });

  it('tracks reports correctly across clock changes', () => {
    for (const ms of [-3_600_000, 3_600_000]) {
      const test = node();
      test.cluster(leader(1), [member(0, { lastReportDirect: wallStart + 1 })]);
      test.setClock(ms);
      startOf(test, test.wait(2000));
      const held = { schedule: stampOf(scheduleOf({ a: 1 }, 10, ids[0])), liveness: 'dead' } as const;
      const other = node();
      other.cluster(leader(1), [member(0, { ...held, lastReportDirect: wallStart - 60_000 })]);
      other.setClock(ms);
      startOf(other, other.wait(2000));
    }
  });

  it('waits 2 s if all peers have reported, and takes every distinct schedule, newest first', () => {
    const a = scheduleOf({ a: 1 }, 10, ids[0]);
    const b = scheduleOf({ b: 1 }, 20, ids[1]);
    const test = node(a);
    const members = [
      member(0, { schedule: stampOf(b), lastReportDirect: wallStart + 1 }),
      member(1, { schedule: stampOf(b), lastReportDirect: wallStart + 1 }),
      member(2, { schedule: stampOf(a), lastReportDirect: wallStart + 1 }),
    ];
    const [fetch] = test.ofType('fetch', test.cluster(leader(1), members));
    expect(fetch?.hash).toBe(b.hash);
    test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: b });
    const round = startOf(test, test.wait(2000));
    expect(round.parents).toEqual([b, a]);
    expect(round.parentsMeta[0]?.holders).toEqual([ids[0], ids[1]]);
    finish(test, round.round, { c: 1 });
    expect(test.state().lastKnown?.timestamp).toBeGreaterThan(20);
  });

  it('asks another holder after a second, backs off from a failing one, and drops a hash without holders', () => {
    const b = scheduleOf({ b: 1 }, 20, ids[1]);
    const test = node();
    const held = { schedule: stampOf(b), lastReportDirect: wallStart + 1 };
    const [first] = test.ofType('fetch', test.cluster(leader(1), [member(0, held), member(1, held)]));
    const [second] = test.ofType('fetch', test.wait(1000));
    expect(second?.addr).not.toBe(first?.addr);
    test.send({ kind: 'fetched', request: first?.request ?? 0, body: { ...b, data: { forged: true } } });
    test.send({ kind: 'fetch-failed', request: second?.request ?? 0, error: 'refused' });
    expect(test.state().errors.fetch).toContain('refused');
    expect(test.ofType('start-round', test.wait(5000))).toEqual([]);
    test.cluster(leader(1), [member(0, { lastReportDirect: wallStart + 1 }), member(1, { liveness: 'dead', ...held })]);
    expect(test.state()).toMatchObject({ phase: { kind: 'leading' }, errors: { fetch: null } });
  });

  it('reports no missing schedule that it has failed to fetch as a follower', () => {
    const b = scheduleOf({ b: 1 }, 20, ids[0]);
    const test = node();
    const [fetch] = test.ofType('fetch', test.cluster(follower(0, 1), [member(0, { schedule: stampOf(b) })]));
    test.send({ kind: 'fetch-failed', request: fetch?.request ?? 0, error: 'refused' });
    expect(test.state().errors.fetch).toContain('refused');
    test.cluster(leader(2), [member(0, { liveness: 'dead', lastReportDirect: null })]);
    startOf(test, test.wait(2000));
    expect(test.state().errors.fetch).toBeNull();
  });

  it('does not wait for the schedule of a dead node that sends, but never answers', () => {
    const test = node(scheduleOf({ a: 1 }, 10, ids[1]));
    const held = { schedule: stampOf(scheduleOf({ b: 1 }, 20, ids[1])), lastReportDirect: wallStart + 60_000 };
    const [fetch] = test.ofType('fetch', test.cluster(leader(1), [member(0, { liveness: 'dead', ...held })]));
    expect(test.ofType('start-round', test.wait(3000))).toEqual([]);
    test.send({ kind: 'fetch-failed', request: fetch?.request ?? 0, error: 'no answer' });
    expect(test.state().phase).toMatchObject({ kind: 'leading' });
  });

  it('gives up on a body after 75 s, unless it has no other', () => {
    const b = scheduleOf({ b: 1 }, 20, ids[1]);
    const [test, joined] = [node(scheduleOf({ a: 1 }, 10, ids[1])), node()];
    for (const each of [test, joined]) each.cluster(leader(1), [member(0, { schedule: stampOf(b) })]);
    expect(test.ofType('start-round', test.wait(74_900))).toEqual([]);
    startOf(test, test.wait(100));
    expect(joined.ofType('start-round', joined.wait(80_000))).toEqual([]);
  });

  it('gives way to the holder of the only schedule if it cannot fetch that', () => {
    const test = node();
    const holders = [member(0, { schedule: stampOf(scheduleOf({ b: 1 }, 20, ids[1])) })];
    const [fetch] = test.ofType('fetch', test.cluster(leader(1), holders));
    test.wait(80_000);
    expect(test.state().sitsOutUntilMs).toBeNull();
    test.send({ kind: 'fetch-failed', request: fetch?.request ?? 0, error: 'no answer' });
    expect(test.state().sitsOutUntilMs).not.toBeNull();
  });

  it('does not give way because of a fetch that failed long ago', () => {
    const test = node();
    const schedule = stampOf(scheduleOf({ b: 1 }, 20, ids[1]));
    const [fetch] = test.ofType('fetch', test.cluster(leader(1), [member(0, { schedule })]));
    test.send({ kind: 'fetch-failed', request: fetch?.request ?? 0, error: 'no answer' });
    test.wait(80_000);
    expect(test.state().sitsOutUntilMs).toBeNull();
  });
});

describe('a leader', () => {
  it('announces nothing before its first round, then stores, announces and renders', () => {
    const test = node();
    expect(test.cluster(leader(1))).toContainEqual({ kind: 'announce', stamp: null });
    const effects = finish(test, startOf(test, test.wait(2000)).round, { a: 1 });
    expect(effects.map((effect) => effect.kind)).toEqual(['persist', 'announce', 'render']);
  });

  it('runs a round every 5 s; the same decision keeps its hash and gets a newer stamp', () => {
    const test = leading();
    const before = test.state().lastKnown;
    expect(test.ofType('start-round', test.wait(4900))).toEqual([]);
    const effects = finish(test, startOf(test, test.wait(100)).round, { a: 1 });
    expect(effects.map((effect) => effect.kind)).toEqual(['announce', 'render']);
    expect(test.state().lastKnown).toMatchObject({ hash: before?.hash });
    expect(test.state().lastKnown?.timestamp).toBeGreaterThan(before?.timestamp ?? 0);
  });

  it('runs one soon after a change, not within a second of the last, and never two at once', () => {
    const test = leading();
    test.wait(2000);
    test.send({ kind: 'changed', reason: 'runtime' });
    const round = startOf(test, test.wait(200));
    expect(round.reason).toBe('runtime');
    test.send({ kind: 'changed', reason: 'runtime' });
    expect(test.ofType('start-round', test.wait(3000))).toEqual([]);
    // The change arrived during the round, so the next round starts immediately after it.
    startOf(test, finish(test, round.round, { a: 2 }));
  });

  it('notices a new peer', () => {
    const test = leading();
    test.wait(2000);
    test.cluster(leader(1), [member(0)]);
    expect(startOf(test, test.wait(200)).reason).toBe('peers');
  });

  it('keeps its schedule when a round fails, says so, and tries again after a second', () => {
    const test = leading();
    const { lastKnown } = test.state();
    const { round } = startOf(test, test.wait(5000));
    expect(test.send({ kind: 'round-failed', round, error: 'main.lua:1: boom' })).toEqual([]);
    expect(test.state()).toMatchObject({ lastKnown, errors: { scheduler: 'main.lua:1: boom' } });
    finish(test, startOf(test, test.wait(1000)).round, { a: 1 });
    expect(test.state().errors.scheduler).toBeNull();
  });

  it('throws away the result of a round of an earlier epoch', () => {
    const test = leading();
    const { round } = startOf(test, test.wait(5000));
    test.cluster({ role: 'none', epoch: 2 });
    test.cluster(leader(3));
    expect(finish(test, round, { late: true })).toEqual([]);
    expect(test.state().lastKnown?.data).toEqual({ a: 1 });
  });

  it('answers actions after the round that saw them, and gives the others to the next', () => {
    const test = leading();
    test.wait(2000);
    const [first] = test.ofType('action-queued', test.send({ kind: 'action', ticket: 1, value: 'one' }));
    const round = startOf(test, test.wait(200));
    expect(round.actions).toEqual([{ id: first?.id, value: 'one' }]);
    const [second] = test.ofType('action-queued', test.send({ kind: 'action', ticket: 2, value: 'two' }));
    expect(second?.id).toBe((first?.id ?? 0) + 1);
    const effects = finish(test, round.round, { a: 1 }, { [String(first?.id)]: { ok: true } });
    expect(test.ofType('action-answered', effects)).toEqual([
      { kind: 'action-answered', id: first?.id, status: 200, value: { ok: true } },
    ]);
    const next = startOf(test, test.wait(1000));
    expect(next.actions).toEqual([{ id: second?.id, value: 'two' }]);
    expect(test.ofType('action-answered', finish(test, next.round, { a: 1 }))).toMatchObject([{ status: 204 }]);
  });

  it('finds the poisonous action among three and quarantines it', () => {
    const test = leading();
    const actions = ['good', 'evil', 'fine'].map(
      (value, ticket) => test.ofType('action-queued', test.send({ kind: 'action', ticket, value }))[0]?.id,
    );
    const answered: Effect[] = [];
    let rounds = 0;
    for (let tries = 0; tries < 200 && test.state().actions.length > 0; tries++) {
      for (const { round, actions: given } of test.ofType('start-round', test.wait(100))) {
        rounds++;
        const poisoned = given.some((action) => action.value === 'evil');
        answered.push(
          ...(poisoned ? test.send({ kind: 'round-failed', round, error: 'boom' }) : finish(test, round, { a: 1 })),
        );
      }
    }
    expect(rounds).toBe(5);
    expect(test.ofType('action-answered', answered)).toMatchObject([
      { id: actions[0], status: 204 },
      { id: actions[2], status: 204 },
      { id: actions[1], status: 422 },
    ]);
  });

  it('answers the 1001st action of a second with 429', () => {
    const test = leading();
    const results = Array.from(
      { length: 1001 },
      (_, ticket) => test.send({ kind: 'action', ticket, value: null })[0]?.kind,
    );
    expect(results.filter((type) => type === 'action-queued')).toHaveLength(1000);
    expect(results.at(-1)).toBe('action-refused');
  });

  it('reuses no id and still accepts actions if the clock is set back', () => {
    const test = leading();
    const act = (ticket: number) =>
      test.ofType('action-queued', test.send({ kind: 'action', ticket, value: null }))[0]?.id;
    const before = [act(1), act(2)];
    test.setClock(-1000);
    const after = Array.from({ length: 900 }, (_, index) => act(3 + index));
    expect(new Set([...before, ...after]).size).toBe(902);
    expect(after).not.toContain(undefined);
  });

  it('answers with 429 while a thousand actions are queued, regardless of their age', () => {
    const test = leading();
    const { round } = startOf(test, test.wait(5000));
    const act = (ticket: number) => test.send({ kind: 'action', ticket, value: null })[0]?.kind;
    for (let second = 0; second < 4; second++) {
      for (let ticket = 0; ticket < 250; ticket++) expect(act(ticket)).toBe('action-queued');
      test.wait(1000);
    }
    expect(act(1000)).toBe('action-refused');
    const next = startOf(test, [...finish(test, round, { a: 1 }), ...test.wait(1000)]);
    finish(test, next.round, { a: 1 });
    expect(act(1001)).toBe('action-queued');
  });

  it('that steps down answers queued actions with 503 and accepts no more', () => {
    const test = leading();
    test.send({ kind: 'action', ticket: 1, value: 'x' });
    expect(test.ofType('action-answered', test.cluster(follower(0, 2), [member(0)]))).toMatchObject([{ status: 503 }]);
    expect(test.send({ kind: 'action', ticket: 2, value: 'x' })).toMatchObject([
      { kind: 'action-refused', status: 503 },
    ]);
  });

  it('drops an action that nobody waits for any longer', () => {
    const test = leading();
    const [queued] = test.ofType('action-queued', test.send({ kind: 'action', ticket: 1, value: 'x' }));
    test.send({ kind: 'action-expired', id: queued?.id ?? 0 });
    expect(test.state().actions).toEqual([]);
  });

  it('never runs an action that expired during a failed round', () => {
    const test = leading();
    test.wait(2000);
    const [queued] = test.ofType('action-queued', test.send({ kind: 'action', ticket: 1, value: 'x' }));
    const id = queued?.id ?? 0;
    const { round } = startOf(test, test.wait(200));
    test.send({ kind: 'action-expired', id });
    const failed = test.send({ kind: 'round-failed', round, error: 'boom' });
    expect(test.ofType('action-answered', failed)).toMatchObject([{ id, status: 504 }]);
    expect(startOf(test, test.wait(1000)).actions).toEqual([]);
  });

  it('finds several poisonous actions by giving each a round of its own', () => {
    const test = leading();
    const values = ['evil', 'good', 'evil too', 'fine'];
    const ids = values.map(
      (value, ticket) => test.ofType('action-queued', test.send({ kind: 'action', ticket, value }))[0]?.id,
    );
    const answered: Effect[] = [];
    for (let tries = 0; tries < 300 && test.state().actions.length > 0; tries++) {
      for (const { round, actions: given } of test.ofType('start-round', test.wait(100))) {
        const poisoned = given.some(({ value }) => String(value).startsWith('evil'));
        answered.push(
          ...(poisoned ? test.send({ kind: 'round-failed', round, error: 'boom' }) : finish(test, round, { a: 1 })),
        );
      }
    }
    const statuses = new Map(test.ofType('action-answered', answered).map(({ id, status }) => [id, status]));
    expect(ids.map((id) => statuses.get(id ?? 0))).toEqual([422, 204, 422, 204]);
    expect(test.state().phase).toMatchObject({ trial: null, failures: 0 });
  });

  it('reuses no id within a second', () => {
    const test = leading();
    test.wait(1000);
    const queue = () => test.ofType('action-queued', test.send({ kind: 'action', ticket: 1, value: 'x' }))[0]?.id ?? 0;
    const first = queue();
    const { round } = startOf(test, test.wait(200));
    finish(test, round, { a: 1 });
    expect(test.state().actions).toEqual([]);
    expect(queue()).toBe(first + 1);
  });
});

describe('a node stands for election', () => {
  const standsAfter = (effects: readonly Effect[]): boolean[] =>
    effects.flatMap((effect) => (effect.kind === 'may-lead' ? [effect.allowed] : []));
  /** A leader that sees another node and whose rounds all fail. */
  const failing = (members: readonly Member[]): { test: Node; wait: (ms: number) => Effect[] } => {
    const test = node();
    test.send({ kind: 'changed', reason: 'scheduler' });
    test.cluster(leader(1), members);
    const wait = (ms: number): Effect[] => {
      const all: Effect[] = [];
      for (let waited = 0; waited < ms; waited += 100) {
        const effects = test.wait(100);
        all.push(...effects);
        for (const { round } of test.ofType('start-round', effects)) {
          all.push(...test.send({ kind: 'round-failed', round, error: 'broken' }));
        }
      }
      return all;
    };
    return { test, wait };
  };

  it('once a scheduler has loaded, and announces this once', () => {
    const test = node();
    expect(standsAfter(test.wait(5000))).toEqual([]);
    expect(standsAfter(test.send({ kind: 'changed', reason: 'runtime' }))).toEqual([]);
    expect(standsAfter(test.send({ kind: 'changed', reason: 'scheduler' }))).toEqual([true]);
    expect(standsAfter(test.send({ kind: 'changed', reason: 'scheduler' }))).toEqual([]);
  });

  it('no longer after 300 s of leading without a successful round, and again 60 s later', () => {
    const { test, wait } = failing([member(0)]);
    // First it collects schedules for 15 s.
    expect(standsAfter(wait(314_000))).toEqual([]);
    expect(standsAfter(wait(2000))).toEqual([false]);
    expect(standsAfter(test.cluster({ role: 'none', epoch: 1 }, [member(0)]))).toEqual([]);
    expect(standsAfter(wait(58_000))).toEqual([]);
    expect(standsAfter(wait(2000))).toEqual([true]);
  });

  it('continuously if no other node can lead', () => {
    const { wait } = failing([member(0, { liveness: 'dead' })]);
    expect(standsAfter(wait(400_000))).toEqual([]);
  });

  it('continuously if one round in five minutes succeeds', () => {
    const { test, wait } = failing([member(0)]);
    expect(standsAfter(wait(200_000))).toEqual([]);
    finish(test, startOf(test, test.wait(1000)).round, { a: 1 });
    expect(standsAfter(wait(290_000))).toEqual([]);
  });
});

describe('a leader whose partition has healed', () => {
  const own = scheduleOf({ own: 1 }, 50, ids[0]);
  const apart = scheduleOf({ apart: 1 }, 60, ids[1]);
  const heard = (schedule: Schedule, more: Partial<Member> = {}) => [
    member(1, { schedule: stampOf(schedule), lastReportDirect: wallStart + 10_000, ...more }),
  ];
  /** A leader that started with the schedule `own`. */
  const leadingFrom = (): Node => {
    const test = node(own);
    test.cluster(leader(2));
    finish(test, startOf(test, test.wait(2000)).round, { own: 2 });
    return test;
  };

  it('fetches the other leader’s schedule and merges both in the next round, newest first', () => {
    const test = leadingFrom();
    // Gossip still considers the other node dead.
    const [fetch] = test.ofType('fetch', test.cluster(leader(2), heard(apart, { liveness: 'dead' })));
    expect(fetch).toMatchObject({ hash: apart.hash, addr: '10.0.0.2:8379' });
    // In the meantime it takes our schedule, but its own one is still stored there.
    const ours = test.state().lastKnown as Schedule;
    test.cluster(leader(2), heard(ours));
    test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: apart });
    const round = startOf(test, test.wait(2000));
    expect(round.parents).toEqual([ours, apart]);
    finish(test, round.round, { merged: true });
    test.cluster(leader(2), heard(apart));
    expect(startOf(test, test.wait(6000)).parents).toMatchObject([{ data: { merged: true } }]);
  });

  it('compares with the first stamp of its initial schedule, not with later stamps', () => {
    const test = node(own);
    const stampedAnew = { ...own, timestamp: 500 };
    test.cluster(follower(0, 1), [member(0, { schedule: stampOf(stampedAnew) })]);
    expect(test.state().lastKnown).toEqual(stampedAnew);
    test.cluster(leader(2));
    finish(test, startOf(test, test.wait(2000)).round, { own: 2 });
    expect(test.ofType('fetch', test.cluster(leader(2), heard(apart)))).toHaveLength(1);
  });

  it('ignores a returning node’s schedule that predates its initial ones', () => {
    const test = leadingFrom();
    expect(test.ofType('fetch', test.cluster(leader(2), heard({ ...apart, timestamp: 40 })))).toEqual([]);
  });
});

describe('a follower', () => {
  const made = scheduleOf({ a: 1 }, 10, ids[0]);
  const withStamp = (schedule: Schedule) => [member(0, { schedule: stampOf(schedule) })];

  it('fetches, verifies, stores and renders the leader’s schedule, then only tracks the stamp', () => {
    const test = node();
    const [fetch] = test.ofType('fetch', test.cluster(follower(0, 1), withStamp(made)));
    expect(fetch).toMatchObject({ addr: '10.0.0.1:8379', hash: made.hash });
    const effects = test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: made });
    expect(effects.map((effect) => effect.kind)).toEqual(['persist', 'announce', 'render']);
    expect(test.wait(1000)).toEqual([]);
    const newer = { ...made, timestamp: 20 };
    expect(test.cluster(follower(0, 1), withStamp(newer)).map((effect) => effect.kind)).toEqual(['announce', 'render']);
    expect(test.state().lastKnown).toEqual(newer);
  });

  it.each([
    ['the wrong hash', { ...made, data: { a: 2 } }],
    ['the wrong origin', { ...made, origin: ids[1] }],
    ['no object', 'text'],
  ])('refuses a body with %s and asks again after a pause', (_what, body) => {
    const test = node();
    const [fetch] = test.ofType('fetch', test.cluster(follower(0, 1), withStamp(made)));
    expect(test.send({ kind: 'fetched', request: fetch?.request ?? 0, body })).toEqual([]);
    expect(test.state()).toMatchObject({
      lastKnown: null,
      errors: { fetch: expect.stringContaining('from 10.0.0.1:8379') },
    });
    expect(test.wait(100)).toEqual([]);
    expect(test.ofType('fetch', test.wait(200))).toHaveLength(1);
  });

  it('uses the announced stamp if the body has an older one', () => {
    const test = node();
    const [fetch] = test.ofType('fetch', test.cluster(follower(0, 1), withStamp(made)));
    test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: { ...made, timestamp: 5 } });
    expect(test.state().lastKnown).toEqual(made);
  });

  it('ignores gossiped stamps from an earlier leadership', () => {
    const test = node();
    const members = withStamp(made);
    expect(test.send({ kind: 'cluster', leadership: follower(0, 2), members })).toMatchObject([{ kind: 'announce' }]);
    expect(test.ofType('fetch', test.wait(5000))).toEqual([]);
  });

  it('announces its schedule to a new leader for 1.5 s before adopting the leader’s', () => {
    const test = node(scheduleOf({ mine: 1 }, 8, ids[1]));
    expect(test.cluster(follower(0, 1), withStamp(made))).toMatchObject([
      { kind: 'announce', stamp: { timestamp: 8 } },
    ]);
    expect(test.wait(1400)).toEqual([]);
    expect(test.wait(100)).toMatchObject([{ kind: 'fetch', hash: made.hash }]);
  });

  it('ignores stamps that its leader did not create', () => {
    const test = node();
    expect(test.ofType('fetch', test.cluster(follower(0, 1), withStamp({ ...made, origin: ids[1] })))).toEqual([]);
  });

  it('keeps and announces its last schedule when the leader is lost, and renders nothing', () => {
    const test = node();
    const [fetch] = test.ofType('fetch', test.cluster(follower(0, 1), withStamp(made)));
    test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: made });
    expect(test.cluster({ role: 'none', epoch: 1 })).toEqual([{ kind: 'announce', stamp: stampOf(made) }]);
    expect(test.state()).toMatchObject({ lastKnown: made, stable: null });
  });
});

describe('the guard of a leader', () => {
  const running = (counts: Record<string, number>): JsonObject => ({
    roles: { r: { template: 't', daemons: { side: { instances: 1 } } } },
    nodes: Object.fromEntries(
      Object.entries(counts).map(([host, instances]) => [host, { roles: { r: { daemons: { main: { instances } } } } }]),
    ),
  });
  const large = running({ a: 9, b: 9 });
  const small = running({ a: 1, b: 1 });
  const begun = () => {
    const test = leading();
    finish(test, startOf(test, test.wait(5000)).round, large);
    return test;
  };
  const hashOf = (effects: readonly Effect[]) =>
    effects.flatMap((effect) => (effect.kind === 'render' ? [effect.schedule.hash] : []));

  it('holds and reports a schedule that unexpectedly stops 80 % of all instances, and keeps the old one', () => {
    const test = begun();
    const effects = finish(test, startOf(test, test.wait(5000)).round, small);
    expect(hashOf(effects)).toEqual([hashJson(large)]);
    expect(test.state().lastKnown?.data).toEqual(large);
    expect(test.state().errors.guard).toContain('would stop 16 of 20 instances at once, more than 50 %');
    expect(startOf(test, test.wait(5000)).parents.map((parent) => parent.data)).toEqual([large]);
  });

  it('allows stopping half of the instances, or more after an action or new metadata', () => {
    const half = begun();
    finish(half, startOf(half, half.wait(5000)).round, running({ a: 4, b: 4 }));
    expect(half.state().lastKnown?.data).toEqual(running({ a: 4, b: 4 }));
    const asked = begun();
    asked.send({ kind: 'action', ticket: 1, value: 'stop it' });
    finish(asked, startOf(asked, asked.wait(1000)).round, small);
    expect(asked.state().lastKnown?.data).toEqual(small);
    const changed = begun();
    changed.send({ kind: 'changed', reason: 'runtime' });
    const failing = startOf(changed, changed.wait(1000)).round;
    changed.send({ kind: 'round-failed', round: failing, error: 'x' });
    finish(changed, startOf(changed, changed.wait(1000)).round, small);
    expect(changed.state().lastKnown?.data).toEqual(small);
    const sources = begun();
    sources.send({ kind: 'changed', reason: 'scheduler' });
    finish(sources, startOf(sources, sources.wait(1000)).round, small);
    expect(sources.state().lastKnown?.data).toEqual(large);
  });

  it('drops the held schedule if the scheduler changes its decision', () => {
    const test = begun();
    finish(test, startOf(test, test.wait(5000)).round, small);
    finish(test, startOf(test, test.wait(5000)).round, running({ a: 8, b: 8 }));
    expect(test.state().errors.guard).toBeNull();
    expect(test.state().lastKnown?.data).toEqual(running({ a: 8, b: 8 }));
  });

  it('applies only the held schedule on confirmation', () => {
    const test = begun();
    finish(test, startOf(test, test.wait(5000)).round, small);
    expect(test.send({ kind: 'guard', decision: 'apply', hash: hashJson(large) })).toEqual([]);
    expect(hashOf(test.send({ kind: 'guard', decision: 'apply', hash: hashJson(small) }))).toEqual([hashJson(small)]);
    expect(test.state()).toMatchObject({ errors: { guard: null }, lastKnown: { data: small } });
    expect(startOf(test, test.wait(5000)).parents.map((parent) => parent.data)).toEqual([small]);
  });

  it('keeps blocking a discarded schedule without reporting it', () => {
    const test = begun();
    finish(test, startOf(test, test.wait(5000)).round, small);
    test.send({ kind: 'guard', decision: 'discard', hash: hashJson(small) });
    expect(test.state().errors.guard).toBeNull();
    finish(test, startOf(test, test.wait(5000)).round, small);
    expect(test.state()).toMatchObject({ errors: { guard: null }, lastKnown: { data: large } });
    const smaller = running({ a: 0, b: 1 });
    finish(test, startOf(test, test.wait(5000)).round, smaller);
    expect(test.state().errors.guard).toContain('would stop');
  });

  it('keeps all parents of a merge that it holds', () => {
    const other = scheduleOf({ other: 1 }, 6, ids[0]);
    const test = node(scheduleOf(large, 5, self));
    const members = [member(0, { schedule: stampOf(other), lastReportDirect: wallStart + 1 })];
    const [fetch] = test.ofType('fetch', test.cluster(leader(1), members));
    test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: other });
    const first = startOf(test, test.wait(2000));
    expect(first.parents).toHaveLength(2);
    finish(test, first.round, small);
    expect(startOf(test, test.wait(5000)).parents).toHaveLength(2);
  });
});

describe('a schedule that drops apps', () => {
  const drop = (test: Node, round: number, data: JsonObject): Effect[] =>
    test.send({ kind: 'round-done', round, data, hash: hashJson(data), answers: {}, dropped: ['shop'] });

  it('is held despite new metadata and an action, which is refused', () => {
    const test = leading();
    test.send({ kind: 'changed', reason: 'runtime' });
    test.send({ kind: 'action', ticket: 1, value: 'go' });
    const effects = drop(test, startOf(test, test.wait(1000)).round, { b: 1 });
    expect(test.state().lastKnown?.data).toEqual({ a: 1 });
    expect(test.ofType('action-answered', effects)).toMatchObject([{ status: 422 }]);
    expect(test.state().errors.guard).toContain('drops the app shop');
  });

  it('is held by a new leader whose own schedule is missing or old', () => {
    const newer = scheduleOf({ a: 2 }, wallStart - 10, ids[0]);
    for (const stored of [null, scheduleOf({ a: 1 }, wallStart - 20, self)]) {
      const test = node(stored);
      const [fetch] = test.ofType('fetch', test.cluster(leader(1), [member(0, { schedule: stampOf(newer) })]));
      test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: newer });
      drop(test, startOf(test, test.wait(15_000)).round, { b: 1 });
      expect(test.state().lastKnown?.data).toEqual({ a: 2 });
    }
  });

  it('cannot be discarded for good, and is applied by its first hash although it changes', () => {
    const test = leading();
    const hash = hashJson({ b: 1 });
    drop(test, startOf(test, test.wait(5000)).round, { b: 1 });
    test.send({ kind: 'guard', decision: 'discard', hash });
    for (const b of [1, 2]) drop(test, startOf(test, test.wait(5000)).round, { b });
    test.send({ kind: 'guard', decision: 'apply', hash });
    expect(test.state().lastKnown).toMatchObject({ data: { b: 2 }, hash: hashJson({ b: 2 }) });
  });
});

describe('a leader that has lost its schedule', () => {
  const copy = scheduleOf({ a: 1 }, wallStart - 20, self);
  const stranded = (): Node => {
    const test = node(null, true);
    test.cluster(leader(1));
    test.send({ kind: 'searched', schedule: null });
    expect(test.wait(80_000)).toEqual([]);
    return test;
  };
  const parentsWith = (test: Node, peer: Schedule) => {
    const [fetch] = test.ofType('fetch', test.cluster(leader(1), [member(0, { schedule: stampOf(peer) })]));
    const effects = test.send({ kind: 'fetched', request: fetch?.request ?? 0, body: peer });
    return startOf(test, [...effects, ...test.wait(15_000)]).parents;
  };

  it('does nothing and refuses actions until the operator starts empty', () => {
    const test = stranded();
    expect(test.send({ kind: 'action', ticket: 1, value: 'go' })).toMatchObject([{ kind: 'action-refused' }]);
    expect(startOf(test, test.send({ kind: 'start-empty' })).parents).toEqual([]);
  });

  it('continues from a host that returns late', () => {
    expect(parentsWith(stranded(), copy)).toEqual([copy]);
  });

  it('is also a new host that hears of the loss', () => {
    const test = node();
    test.cluster(leader(1), [member(0, { trouble: 'schedule-lost' })]);
    expect(test.wait(80_000)).toEqual([]);
    expect(startOf(test, test.send({ kind: 'start-empty' })).parents).toEqual([]);
  });

  it('does not continue from the blank schedule that a host has made before it joined', () => {
    const blank = (origin: string): Schedule => scheduleOf({ nodes: {}, roles: {} }, wallStart - 5, origin);
    const joined = node(blank(self));
    joined.cluster(leader(1), [member(0, { trouble: 'schedule-lost' })]);
    expect(joined.wait(80_000)).toEqual([]);
    expect(() => parentsWith(stranded(), blank(ids[0]))).toThrow('0 rounds');
    const alone = { nodes: { web4: { roles: { router: {} } } }, roles: { router: {} } };
    expect(() => parentsWith(stranded(), scheduleOf(alone, wallStart - 5, ids[0]))).toThrow('0 rounds');
    // This one has come from a leader, so the cluster has had nothing else.
    expect(parentsWith(stranded(), blank(self))).toEqual([blank(self)]);
  });

  it('waits for the search on its own host', () => {
    const test = node(null, true);
    test.cluster(leader(1));
    expect(test.wait(3000)).toEqual([]);
    expect(startOf(test, test.send({ kind: 'searched', schedule: copy })).parents).toEqual([copy]);
  });

  it('merges its copy with the schedules of other hosts, newest first', () => {
    const [newer, older] = [10, 30].map((age) => scheduleOf({ age }, wallStart - age, ids[0])) as [Schedule, Schedule];
    const parents = [newer, older].map((peer) => {
      const test = node(null, true);
      test.send({ kind: 'searched', schedule: copy });
      return parentsWith(test, peer);
    });
    expect(parents).toEqual([
      [newer, copy],
      [copy, older],
    ]);
  });
});
