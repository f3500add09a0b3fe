import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { restartLimits } from '../../src/lithos/config/restart-limits.ts';
import { encodeDefinition, parseDefinition } from '../../src/lithos/instance/definition.ts';
import type { DesiredInstance, DesiredState, InstanceLimits } from '../../src/lithos/instance/desired.ts';
import type { KnotStatus } from '../../src/lithos/instance/knot-status.ts';
import { stillFailing } from '../../src/lithos/supervise/failing.ts';
import { keptInstances } from '../../src/lithos/supervise/keep.ts';
import { type Effect, type Event, initialState, type LiveKnot, type State } from '../../src/lithos/supervise/state.ts';
import { nextDeadlineMs, step } from '../../src/lithos/supervise/step.ts';
import { failedEnd } from '../../src/lithos/tree/status.ts';

const noLimits: InstanceLimits = {
  memoryBytes: null,
  memoryHighBytes: null,
  cpuShares: null,
  cpuCores: null,
  pids: null,
  ioWeight: null,
  ioMax: [],
};
const restartTimeoutMs = 1_000;
const killTimeoutMs = 2_000;

function wanted(name: string, definition = 'a'): DesiredInstance {
  const [sandbox = '', leaf = ''] = name.split('/');
  const [process = '', instance = ''] = leaf.split('.');
  return {
    name,
    sandbox,
    process,
    instance: Number(instance),
    instanceJson: definition,
    planWords: [],
    preparations: [],
    image: 'app',
    logFile: '/log',
    sockets: [],
    secrets: null,
    restartsInPlace: false,
    restartTimeoutMaxMs: restartTimeoutMs,
    restartTimeoutMs,
    killTimeoutMs,
    limits: noLimits,
    cgroupLeaf: `${name.replace('/', ':')}.scope`,
  };
}

const desired = (instances: readonly DesiredInstance[], brokenSandboxes: readonly string[] = []): DesiredState => ({
  instances,
  problems: [],
  brokenSandboxes,
  refusals: brokenSandboxes.map((sandbox) => ({ sandbox, process: null })),
});

const knot = (pid: number, instanceJson = 'a'): LiveKnot => ({
  pid,
  instanceJson,
  killTimeoutMs,
  normalExitCodes: [0],
});

const knotStatus = (part: Partial<KnotStatus> = {}): KnotStatus => ({
  phase: 'running',
  knotPid: 100,
  knotStartTime: 1,
  pid: 101,
  startTime: 1,
  startedAtMs: 0,
  endedAtMs: 0,
  exitCode: null,
  signal: null,
  failure: null,
  restarts: 0,
  oomKills: 0,
  memoryPressure: null,
  ...part,
});

/** Handles some events in order and returns the effects of the last one. */
function play(...events: readonly Event[]): { state: State; effects: readonly Effect[] } {
  let played = { state: initialState, effects: [] as readonly Effect[] };
  for (const event of events) played = step(played.state, event);
  return played;
}

const acts = (effects: readonly Effect[]): readonly string[] =>
  effects.flatMap((effect) => {
    if (effect.kind === 'say' || effect.kind === 'record-job' || effect.kind === 'released') return [];
    return [`${effect.kind} ${effect.kind === 'start' ? effect.instance.name : effect.name}`];
  });

const name = 'box/web.0';
const configured = (definition = 'a', nowMs = 0): Event => ({
  kind: 'configured',
  desired: desired([wanted(name, definition)]),
  nowMs,
});
const spawned = (definition = 'a', nowMs = 0): Event => ({ kind: 'spawned', name, knot: knot(100, definition), nowMs });
const reported: Event = { kind: 'running', name, status: knotStatus() };
const ended = (nowMs: number, part: Partial<KnotStatus> | null = { exitCode: 1 }): Event => ({
  kind: 'ended',
  name,
  status: part === null ? null : knotStatus({ phase: 'ended', ...part }),
  nowMs,
});
const found = (definition = 'a', part: Partial<KnotStatus> = {}): Event => ({
  kind: 'found',
  knots: [
    {
      name,
      sandbox: 'box',
      process: 'web',
      instance: 0,
      knot: knot(100, definition),
      holds: [],
      status: knotStatus(part),
    },
  ],
  nowMs: 0,
});
const empty = (nowMs = 0, broken: readonly string[] = []): Event => ({
  kind: 'configured',
  desired: desired([], broken),
  nowMs,
});
const counts = (state: State) => state.counts.get('box.web');

describe('a wanted instance', () => {
  it('starts at once, and counts as running when its knot reports it', () => {
    expect(acts(play(configured()).effects)).toEqual([`start ${name}`]);
    const { state } = play(configured(), spawned(), reported);
    expect(state.instances.get(name)).toMatchObject({ phase: 'running', program: { pid: 101 }, restarts: 0 });
    expect(counts(state)).toMatchObject({ started: 1, deaths: 0, failures: 0 });
  });

  it('restarts at once after a long run, and waits for its restart-timeout after a short one', () => {
    expect(acts(play(configured(), spawned(), reported, ended(5_000)).effects)).toEqual([`start ${name}`]);
    const early = play(configured(), spawned(), reported, ended(300));
    expect(acts(early.effects)).toEqual([]);
    expect(nextDeadlineMs(early.state)).toBe(restartTimeoutMs);
    expect(acts(step(early.state, { kind: 'tick', nowMs: 999 }).effects)).toEqual([]);
    const late = step(early.state, { kind: 'tick', nowMs: 1_000 });
    expect(acts(late.effects)).toEqual([`start ${name}`]);
    expect(late.state.instances.get(name)).toMatchObject({ restarts: 1, lastEnd: { exitCode: 1 } });
  });

  it('is not held back by a clock that was set back', () => {
    const { state } = play(configured('a', 1e9), spawned('a', 1e9), ended(10));
    expect(nextDeadlineMs(state)).toBe(10 + restartTimeoutMs);
  });

  it('that cannot be spawned is tried again, and counts as a failure', () => {
    const end = { atMs: 0, exitCode: null, signal: null, failure: null, oomKilled: false, memoryPressure: null };
    const { state, effects } = play(configured(), { kind: 'not-spawned', name, end, nowMs: 0 });
    expect(acts(effects)).toEqual([]);
    expect(nextDeadlineMs(state)).toBe(restartTimeoutMs);
    expect(counts(state)).toMatchObject({ started: 1, deaths: 1, failures: 1 });
  });
});

describe('an instance that fails', () => {
  const failing = ({ state }: { readonly state: State }) => state.instances.get(name)?.failing;
  const again = (endMs: number, startMs: number): readonly Event[] => [
    { kind: 'tick', nowMs: startMs },
    spawned('a', startMs),
    { kind: 'running', name, status: knotStatus({ startedAtMs: startMs }) },
    ended(endMs),
  ];

  it('counts its exits and keeps the time of the first', () => {
    const played = play(configured(), spawned(), reported, ended(300), ...again(1_400, 1_000), ...again(9_000, 2_000));
    expect(failing(played)).toEqual({ sinceMs: 300, ends: 3, settledMs: 10_500 });
  });

  it.each<[string, (atMs: number, restarts: number) => readonly Event[]]>([
    [
      'by the tree',
      (atMs) => [ended(atMs, { signal: 9 }), { kind: 'tick', nowMs: atMs }, spawned('a', atMs), reported],
    ],
    ['in place', (startedAtMs, restarts) => [{ kind: 'running', name, status: knotStatus({ startedAtMs, restarts }) }]],
  ])('has not crashed if it was killed as frozen and started again %s', (_, killed) => {
    const frozen: Event = { kind: 'frozen', name };
    const twice = [configured(), spawned(), reported, frozen, ...killed(9_000, 1), frozen, ...killed(300_000, 2)];
    expect(failing(play(...twice))).toBe(null);
    expect(counts(play(...twice).state)).toMatchObject({ failures: 2 });
    expect(failing(play(...twice, ...killed(400_000, 3)))).toMatchObject({ sinceMs: 400_000, ends: 1 });
  });

  it('works again after it has run for longer than before', () => {
    const told = { sinceMs: 300, ends: 3, settledMs: 10_500 };
    expect(stillFailing(told, null, 99_000)).toBe(told);
    expect(stillFailing(told, 9_000, 19_000)).toBe(told);
    expect(stillFailing(told, 9_000, 19_500)).toBe(null);
  });

  it('has a new fault if it worked for long in between', () => {
    expect(failing(play(configured(), spawned(), reported, ended(300), ...again(800_000, 1_000)))).toMatchObject({
      sinceMs: 800_000,
      ends: 1,
    });
  });

  it('does not fail when it is stopped for a new definition', () => {
    expect(failing(play(configured(), spawned(), reported, configured('b', 9), ended(20)))).toBe(null);
  });
});

describe('an exit is not a failure', () => {
  const failures = (part: Partial<KnotStatus> | null) =>
    counts(play(configured(), spawned(), ended(5, part)).state)?.failures;

  it('by SIGTERM or with a normal exit code, unlike any other exit or a missing status', () => {
    expect(failures({ signal: 15 })).toBe(0);
    expect(failures({ exitCode: 0 })).toBe(0);
    expect(failures({ exitCode: 1 })).toBe(1);
    expect(failures({ signal: 9 })).toBe(1);
    expect(failures(null)).toBe(1);
  });

  it('when it was requested', () => {
    const { state } = play(configured(), spawned(), reported, configured('b', 10), ended(20, { signal: 9 }));
    expect(counts(state)?.failures).toBe(0);
  });
});

describe('an OOM kill', () => {
  it('is reported while the container runs, and counted once', () => {
    const killed: Event = { kind: 'out-of-memory', name, kills: 2, nowMs: 15 };
    const told = play(configured(), spawned(), reported, killed);
    expect(told.effects).toMatchObject([{ kind: 'say', level: 'error' }]);
    expect(told.state.instances.get(name)).toMatchObject({ phase: 'running', oomKills: 2, oomKillAtMs: 15 });
    expect(counts(told.state)?.oomKills).toBe(1);
    const after = step(told.state, ended(20, { exitCode: 1, oomKills: 2 })).state;
    expect(counts(after)?.oomKills).toBe(1);
    expect(after.instances.get(name)?.oomKills).toBe(0);
    expect(counts(step(told.state, ended(20, { signal: 9, oomKills: 3 })).state)?.oomKills).toBe(2);
  });

  it('is not dated after the end that it has caused, although the tree may notice it later', () => {
    const { state } = play(configured(), spawned(), reported, { kind: 'out-of-memory', name, kills: 4, nowMs: 25 });
    const afterEndAt = (endedAtMs: number) =>
      step(state, ended(40, { signal: 9, oomKills: 4, endedAtMs })).state.instances.get(name);
    expect(afterEndAt(20)).toMatchObject({ oomKillAtMs: 20, lastEnd: { atMs: 20, oomKilled: true } });
    expect(afterEndAt(30)).toMatchObject({ oomKillAtMs: 25, lastEnd: { atMs: 30, oomKilled: true } });
  });

  it('is not the cause of a requested end, unless the kernel has sent the last signal', () => {
    // A tree that has adopted the container knows nothing of earlier kills.
    const { state } = play(configured(), spawned(), reported, configured('b', 16));
    const endAfter = (status: Partial<KnotStatus>) => step(state, ended(20, status)).state.instances.get(name)?.lastEnd;
    expect(endAfter({ exitCode: 130, oomKills: 1 })).toMatchObject({ exitCode: 130, oomKilled: false });
    expect(endAfter({ signal: 9, killed: true, oomKills: 1 })).toMatchObject({ oomKilled: false });
    for (const end of [{ signal: 9 }, { exitCode: 137 }])
      expect(endAfter({ ...end, killed: false, oomKills: 1 })).toMatchObject({ oomKilled: true });
  });
});

describe('a change of config', () => {
  it('replaces an instance whose definition has changed, with one signal', () => {
    const changed = play(configured(), spawned(), reported, configured('b', 10));
    expect(acts(changed.effects)).toEqual([`stop ${name}`]);
    const again = step(changed.state, configured('c', 20));
    expect(acts(again.effects)).toEqual([]);
    const replaced = step(again.state, ended(5_000, { signal: 15 }));
    expect(acts(replaced.effects)).toEqual([`start ${name}`]);
    expect(replaced.state.instances.get(name)?.desired?.instanceJson).toBe('c');
  });

  it('stops and removes instances that are no longer wanted', () => {
    const stopped = play(configured(), spawned(), reported, empty(10));
    expect(acts(stopped.effects)).toEqual([`stop ${name}`]);
    const gone = step(stopped.state, ended(20));
    expect(acts(gone.effects)).toEqual([`forget ${name}`]);
    expect(gone.state.instances.size).toBe(0);
  });

  it('that cannot be read leaves the last good state, restarts included', () => {
    const broken = play(configured(), spawned(), reported, empty(10, ['box']));
    expect(acts(broken.effects)).toEqual([]);
    expect(acts(step(broken.state, ended(5_000)).effects)).toEqual([`start ${name}`]);
  });

  it('during a pending start stops the instance with the old definition', () => {
    const { effects } = play(configured(), configured('b', 5), spawned('a', 6));
    expect(acts(effects)).toEqual([`stop ${name}`]);
    expect(acts(play(configured(), empty(5), spawned('a', 6)).effects)).toEqual([`stop ${name}`]);
  });
});

describe('an instance of an app', () => {
  const limits = restartLimits({ restartTimeout: restartTimeoutMs, restartTimeoutMax: null }, 'app@shop');
  const defined = (definition: string, nowMs: number): Event => ({
    kind: 'configured',
    desired: desired([{ ...wanted(name, definition), ...limits }]),
    nowMs,
  });
  const crashes = (runMs: number) => (nowMs: number) => [spawned('a', nowMs), ended(nowMs + runMs)];
  /** The state after these starts, and the seconds from each to the next. */
  function run(...starts: readonly ((nowMs: number) => readonly Event[])[]) {
    let [{ state }, nowMs] = [play(defined('a', 0)), 0];
    const gaps = starts.map((eventsAt) => {
      for (const event of [{ kind: 'tick', nowMs } as const, ...eventsAt(nowMs)]) state = step(state, event).state;
      const { nextStartAtMs, lastStartMs } = state.instances.get(name) ?? {};
      const before = nowMs;
      nowMs = nextStartAtMs ?? lastStartMs ?? 0;
      return (nowMs - before) / 1_000;
    });
    return { state, gaps };
  }
  const loop = Array.from({ length: 8 }, () => crashes(10));

  it('starts with growing pauses, and at once after a stable run', () => {
    expect(run(...loop, crashes(61_000), crashes(10)).gaps).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 61, 2]);
  });

  it('needs a longer run to count as working after long pauses', () => {
    expect(run(...loop).state.instances.get(name)?.failing).toMatchObject({ ends: 8, settledMs: 29_500 });
  });

  it('ends its pause when its definition changes', () => {
    const { state } = run(...loop);
    const nowMs = (state.instances.get(name)?.lastStartMs ?? 0) + 2_000;
    expect(acts(step(state, defined('a', nowMs)).effects)).toEqual([]);
    expect(acts(step(state, defined('b', nowMs)).effects)).toEqual([`start ${name}`]);
  });

  it('is tried every second while its host prevents the start', () => {
    const refused = (nowMs: number): Event[] => [
      { kind: 'not-spawned', name, end: failedEnd(name, 'no lease', nowMs), nowMs },
    ];
    expect(run(refused, refused, refused).gaps).toEqual([1, 1, 1]);
  });

  it.each([
    ['shop', 1_000, null, 1_000],
    ['app@shop', 1_000, 2_000, 2_000],
    ['app@shop', 90_000, null, 90_000],
  ])('keeps the limits of its config in %s: %i, %s', (sandbox, restartTimeout, restartTimeoutMax, maxMs) => {
    expect(restartLimits({ restartTimeout, restartTimeoutMax }, sandbox).restartTimeoutMaxMs).toBe(maxMs);
  });
});

describe('a requested restart', () => {
  const restart = (nowMs: number): Event => ({ kind: 'restart', name, nowMs });

  it('stops the instance with one signal and starts it again', () => {
    const asked = play(configured(), spawned(), reported, restart(5_000));
    expect(acts(asked.effects)).toEqual([`stop ${name}`]);
    expect(acts(step(asked.state, restart(5_001)).effects)).toEqual([]);
    const again = step(asked.state, ended(5_010, { signal: 15 }));
    expect(acts(again.effects)).toEqual([`start ${name}`]);
    expect(again.effects).toContainEqual({ kind: 'say', level: 'info', text: `${name}: stopped as requested` });
    expect(counts(again.state)).toMatchObject({ started: 2, deaths: 1, failures: 0 });
  });

  it('ends the delay of a program that keeps failing, but not its restart-timeout', () => {
    const slow = { ...wanted(name), restartTimeoutMaxMs: 60_000 };
    const configure: Event = { kind: 'configured', desired: desired([slow]), nowMs: 0 };
    let { state } = play(configure, spawned(), ended(10));
    for (let round = 0; round < 5; round++) {
      const nowMs = nextDeadlineMs(state) ?? 0;
      for (const event of [{ kind: 'tick', nowMs } as const, spawned('a', nowMs), ended(nowMs + 10)])
        state = step(state, event).state;
    }
    const nowMs = (state.instances.get(name)?.lastStartMs ?? 0) + 100;
    expect(nextDeadlineMs(state)).toBeGreaterThan(nowMs + 10_000);
    expect(nextDeadlineMs(step(state, restart(nowMs)).state)).toBe(nowMs + 900);
    expect(acts(step(state, restart(nowMs + 5_000)).effects)).toEqual([`start ${name}`]);
  });

  it('ignores an instance that could not be started again', () => {
    expect(acts(play(found(), empty(0, ['box']), restart(5)).effects)).toEqual([]);
    expect(acts(play(configured(), spawned(), { kind: 'shutdown', nowMs: 5 }, restart(6)).effects)).toEqual([]);
  });
});

describe('a knot of an earlier tree', () => {
  it('that runs the desired definition is left alone', () => {
    const { state, effects } = play(found(), configured());
    expect(acts(effects)).toEqual([]);
    expect(state.instances.get(name)).toMatchObject({ phase: 'running', adopted: true });
  });

  it('that runs an outdated or unwanted definition is stopped', () => {
    expect(acts(play(found('old'), configured()).effects)).toEqual([`stop ${name}`]);
    expect(acts(play(found(), empty()).effects)).toEqual([`stop ${name}`]);
  });

  it('keeps running if its sandbox is unreadable', () => {
    expect(acts(play(found(), empty(0, ['box'])).effects)).toEqual([]);
  });

  it('found during a start is adopted, or stopped if its definition differs', () => {
    expect(play(configured(), found()).state.instances.get(name)).toMatchObject({ phase: 'running', adopted: true });
    expect(acts(play(configured(), found('old')).effects)).toEqual([`stop ${name}`]);
  });
});

describe('a knot that does not exit', () => {
  it('is killed once, some seconds after the kill-timeout', () => {
    const { state } = play(configured(), spawned(), reported, empty(0));
    const deadline = nextDeadlineMs(state) ?? 0;
    expect(deadline).toBeGreaterThan(killTimeoutMs);
    expect(acts(step(state, { kind: 'tick', nowMs: deadline - 1 }).effects)).toEqual([]);
    const killed = step(state, { kind: 'tick', nowMs: deadline });
    expect(acts(killed.effects)).toEqual([`kill ${name}`]);
    expect(acts(step(killed.state, { kind: 'tick', nowMs: deadline + 1 }).effects)).toEqual([]);
  });
});

describe('the last valid definition', () => {
  const before = ['box/old.0', 'box/web.0', 'box/web.1', 'other/web.0'].map((each) => wanted(each));
  const kept = (refusals: DesiredState['refusals'], now: readonly DesiredInstance[] = []) =>
    keptInstances({ instances: now, refusals }, before).map((each) => each.name);

  it('is kept for refused processes only', () => {
    expect(kept([])).toEqual([]);
    expect(kept([{ sandbox: 'box', process: 'new' }])).toEqual([]);
    expect(kept([{ sandbox: 'box', process: 'web' }])).toEqual(['box/web.0', 'box/web.1']);
    expect(kept([{ sandbox: 'box', process: null }])).toEqual(['box/old.0', 'box/web.0', 'box/web.1']);
  });

  it('is not used if the configs still define the instance', () => {
    expect(kept([{ sandbox: 'other', process: null }], [wanted('other/web.0', 'b')])).toEqual([]);
  });

  it('round-trips through its file, including secrets', () => {
    const secrets = { keyFile: '/key', namespaces: [''], values: new Map([['A', ['sealed']]]) };
    const instance = { ...wanted('box/web.0'), secrets };
    expect(parseDefinition(encodeDefinition(instance), instance.name)).toEqual(instance);
    expect(parseDefinition(encodeDefinition(instance), 'box/web.1')).toBeNull();
    expect(() => parseDefinition('null', instance.name)).toThrow('expected an object');
  });

  describe('with a variable that refers to a secret', () => {
    const template = { variable: 'URL', text: `db://\${A}@db`, values: new Map([['A', ['sealed']]]) };
    const secrets = { keyFile: '/key', namespaces: [''], values: new Map(), templates: [template] };
    const instance = { ...wanted('box/web.0'), secrets };

    it('keeps the ciphertexts', () => {
      expect(parseDefinition(encodeDefinition(instance), instance.name)).toEqual(instance);
    });

    it('is still read from version 0.5.0, which has dropped them, but cannot be opened', () => {
      const text = JSON.stringify({ format: 1, instance: { ...instance, secrets: { ...secrets, values: [] } } });
      expect(parseDefinition(text, instance.name)?.secrets?.templates?.[0]?.values).toEqual(new Map([['URL', []]]));
    });
  });
});

/**
 * Sends random events to a simulated host that carries out all effects. Checks the guarantees of step() at each step,
 * and the final state.
 */
describe('with random events', () => {
  const names = ['box/a.0', 'box/a.1', 'other/b.0'];
  const definition = fc.constantFrom('x', 'y');
  const config = fc.record({
    instances: fc.array(fc.record({ name: fc.constantFrom(...names), definition }), { maxLength: 4 }),
    broken: fc.subarray(['box', 'other']),
  });
  const happening = fc.oneof(
    fc.record({ kind: fc.constant('config' as const), config }),
    fc.record({ kind: fc.constant('dies' as const), name: fc.constantFrom(...names) }),
    fc.record({ kind: fc.constant('stops' as const), name: fc.constantFrom(...names) }),
    fc.record({ kind: fc.constant('time' as const), ms: fc.integer({ min: 1, max: 3_000 }) }),
    fc.record({ kind: fc.constant('cannot start' as const), name: fc.constantFrom(...names) }),
    fc.record({ kind: fc.constant('restart' as const), name: fc.constantFrom(...names) }),
  );

  function run(happenings: readonly (typeof happening extends fc.Arbitrary<infer T> ? T : never)[], shutdown: boolean) {
    let state = initialState;
    let now = 0;
    let nextPid = 1;
    const live = new Map<string, { definition: string; signals: number; pid: number }>();
    const lastStart = new Map<string, number>();
    const refusesOnce = new Set<string>();
    const queue: Event[] = [];
    const dispatch = (event: Event): void => {
      queue.push(event);
      for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
        const stepped = step(state, next);
        state = stepped.state;
        for (const effect of stepped.effects) perform(effect);
      }
    };
    const perform = (effect: Effect): void => {
      switch (effect.kind) {
        case 'start': {
          const { name: started, instanceJson } = effect.instance;
          expect(live.has(started), `${started}: never two knots`).toBe(false);
          expect(now - (lastStart.get(started) ?? -restartTimeoutMs)).toBeGreaterThanOrEqual(restartTimeoutMs);
          lastStart.set(started, now);
          if (refusesOnce.delete(started)) {
            const end = {
              atMs: now,
              exitCode: null,
              signal: null,
              failure: null,
              oomKilled: false,
              memoryPressure: null,
            };
            queue.push({ kind: 'not-spawned', name: started, end, nowMs: now });
            return;
          }
          const pid = nextPid++;
          live.set(started, { definition: instanceJson, signals: 0, pid });
          queue.push({ kind: 'spawned', name: started, knot: knot(pid, instanceJson), nowMs: now });
          return;
        }
        case 'stop': {
          const stopped = live.get(effect.name);
          expect(stopped, `${effect.name}: only a living knot is stopped`).toBeDefined();
          if (stopped !== undefined) stopped.signals += 1;
          expect(stopped?.signals, `${effect.name}: one stop signal`).toBe(1);
          return;
        }
        case 'forget':
          expect(live.has(effect.name), `${effect.name}: forgotten while it lives`).toBe(false);
          // A new instance with the same name does not keep the old one's start times.
          lastStart.delete(effect.name);
          return;
        case 'kill':
        case 'record-job':
        case 'released':
        case 'say':
          return;
        default:
          effect satisfies never;
      }
    };
    const end = (which: string, part: Partial<KnotStatus>): void => {
      if (!live.delete(which)) return;
      dispatch({ kind: 'ended', name: which, status: knotStatus({ phase: 'ended', ...part }), nowMs: now });
    };
    const configure = (instances: readonly { name: string; definition: string }[], broken: readonly string[]): void => {
      const unique = new Map(instances.map((each) => [each.name, wanted(each.name, each.definition)]));
      const before = new Map([...live].map(([each, { signals }]) => [each, signals]));
      dispatch({ kind: 'configured', desired: desired([...unique.values()], broken), nowMs: now });
      for (const [each, { definition: runs, signals }] of live) {
        if (unique.get(each)?.instanceJson === runs) expect(signals, `${each}: unchanged`).toBe(before.get(each) ?? 0);
      }
    };

    for (const each of happenings) {
      if (each.kind === 'config') configure(each.config.instances, each.config.broken);
      else if (each.kind === 'dies') end(each.name, { signal: 9 });
      else if (each.kind === 'stops' && (live.get(each.name)?.signals ?? 0) > 0) end(each.name, { signal: 15 });
      else if (each.kind === 'cannot start') refusesOnce.add(each.name);
      else if (each.kind === 'restart') dispatch({ kind: 'restart', name: each.name, nowMs: now });
      else if (each.kind === 'time') {
        now += each.ms;
        dispatch({ kind: 'tick', nowMs: now });
      }
    }
    if (shutdown) dispatch({ kind: 'shutdown', nowMs: now });
    else
      configure(
        [
          { name: 'box/a.0', definition: 'x' },
          { name: 'other/b.0', definition: 'y' },
        ],
        [],
      );
    for (let round = 0; round < 10; round++) {
      for (const [each, { signals }] of [...live]) if (signals > 0) end(each, { signal: 15 });
      now += restartTimeoutMs;
      dispatch({ kind: 'tick', nowMs: now });
    }
    return { state, live };
  }

  it('the running instances converge to the desired ones', async () => {
    await fc.assert(
      fc.property(fc.array(happening, { maxLength: 40 }), (happenings) => {
        const { state, live } = run(happenings, false);
        expect(new Map([...live].map(([each, { definition: runs }]) => [each, runs]))).toEqual(
          new Map([
            ['box/a.0', 'x'],
            ['other/b.0', 'y'],
          ]),
        );
        expect([...state.instances.keys()].sort()).toEqual(['box/a.0', 'other/b.0']);
      }),
      { numRuns: 500 },
    );
  });

  it('a shutdown leaves nothing', async () => {
    await fc.assert(
      fc.property(fc.array(happening, { maxLength: 40 }), (happenings) => {
        const { state, live } = run(happenings, true);
        expect([live.size, state.instances.size]).toEqual([0, 0]);
      }),
      { numRuns: 300 },
    );
  });
});

describe('an instance that keeps exiting', () => {
  const backingOff: DesiredInstance = { ...wanted('box/web.0'), restartTimeoutMs: 1_000, restartTimeoutMaxMs: 5_000 };

  /** The start times of a program that ends `livesMs` after each start. */
  function starts(instance: DesiredInstance, livesMs: number, count: number): readonly number[] {
    let state = initialState;
    let nowMs = 0;
    const times: number[] = [];
    const feed = (event: Event): void => {
      const stepped = step(state, event);
      state = stepped.state;
      for (const effect of stepped.effects) if (effect.kind === 'start') times.push(nowMs);
    };
    feed({ kind: 'configured', desired: desired([instance]), nowMs });
    while (times.length < count) {
      feed({ kind: 'spawned', name: instance.name, knot: knot(100), nowMs });
      nowMs += livesMs;
      const status = knotStatus({ phase: 'ended', exitCode: 3, endedAtMs: nowMs });
      feed({ kind: 'ended', name: instance.name, status, nowMs });
      if (times.length >= count) break;
      const next = nextDeadlineMs(state);
      if (next !== null && next > nowMs) {
        nowMs = next;
        feed({ kind: 'tick', nowMs });
      }
    }
    return times;
  }

  it('restarts at a constant interval unless a maximum is set', () => {
    expect(starts(wanted('box/web.0'), 10, 5)).toEqual([0, 1_000, 2_000, 3_000, 4_000]);
  });

  it('restarts at doubling intervals up to the maximum, and at once after a longer run', () => {
    expect(starts(backingOff, 10, 6)).toEqual([0, 1_000, 3_000, 7_000, 12_000, 17_000]);
    expect(starts(backingOff, 6_000, 3)).toEqual([0, 6_000, 12_000]);
  });

  it('keeps its interval and counters across a restart of the tree', () => {
    const lastEnd = {
      atMs: 400,
      exitCode: 1,
      signal: null,
      failure: null,
      oomKilled: true,
      memoryPressure: null,
    };
    const remembered = new Map([
      ['box/web.0', { restarts: 7, lastStartMs: 300, gapMs: 4_000, lastEnd, failing: null }],
    ]);
    const { state, effects } = step(
      { ...initialState, remembered },
      { kind: 'configured', desired: desired([backingOff]), nowMs: 500 },
    );
    expect(effects).toEqual([]);
    expect(nextDeadlineMs(state)).toBe(4_300);
    expect(state.instances.get('box/web.0')).toMatchObject({ restarts: 7, lastEnd });
  });
});

describe('the report of a knot', () => {
  const name = 'box/web.0';
  const running = (part: Partial<KnotStatus>): Event => ({ kind: 'running', name, status: knotStatus(part) });

  it('counts restarts in place as exits and starts', () => {
    const { state } = play(
      { kind: 'configured', desired: desired([wanted(name)]), nowMs: 0 },
      { kind: 'spawned', name, knot: knot(100), nowMs: 0 },
      running({}),
      running({ restarts: 2, pid: 105, exitCode: 9 }),
      running({ restarts: 2, pid: 105, exitCode: 9 }),
    );
    expect(counts(state)).toMatchObject({ started: 3, deaths: 2, failures: 2 });
    expect(state.instances.get(name)).toMatchObject({ restarts: 2, program: { pid: 105 }, lastEnd: { exitCode: 9 } });
    expect(state.instances.get(name)?.failing).toMatchObject({ ends: 2 });
  });

  it('distinguishes an OOM kill from other exits', () => {
    const { state, effects } = play(
      { kind: 'configured', desired: desired([wanted(name)]), nowMs: 0 },
      { kind: 'spawned', name, knot: knot(100), nowMs: 0 },
      {
        kind: 'ended',
        name,
        status: knotStatus({ phase: 'ended', signal: 9, oomKills: 1, memoryPressure: 'some avg10=40.00' }),
        nowMs: 9_000,
      },
    );
    expect(counts(state)).toMatchObject({ oomKills: 1, failures: 1 });
    expect(state.instances.get(name)?.lastEnd).toMatchObject({ oomKilled: true, signal: 9 });
    const text = 'box/web.0: out of memory: killed by the kernel (some avg10=40.00)';
    expect(effects).toContainEqual({ kind: 'say', level: 'error', text });
  });
});

describe('draining', () => {
  it('postpones the kill of a knot that does not stop', () => {
    const stopping = [configured(), spawned(), reported, empty()];
    const { state } = play(...stopping, { kind: 'draining', name, untilMs: 30_000 });
    expect(nextDeadlineMs(state)).toBe((nextDeadlineMs(play(...stopping).state) ?? 0) + 30_000);
  });
});

describe('after a boot', () => {
  const database = {
    ...wanted('box/db.0'),
    volumes: [{ path: '/volumes/data', isExclusive: true, expected: { id: 'a', generation: 1 } }],
  };
  const booted: Event[] = [
    { kind: 'booted' },
    { kind: 'configured', desired: desired([wanted(name), database]), nowMs: 0 },
  ];
  const confirmed: Event = { kind: 'confirmed', nowMs: 5 };

  it('starts an instance with a volume only when the configs are confirmed, and the others at once', () => {
    expect(acts(play(...booted).effects)).toEqual([`start ${name}`]);
    expect(nextDeadlineMs(play(...booted).state)).toBe(null);
    expect(acts(play(...booted, { kind: 'restart', name: database.name, nowMs: 1 }).effects)).toEqual([]);
    expect(acts(play(...booted, confirmed).effects)).toEqual(['start box/db.0']);
  });

  it('nothing starts on a copy of another disk, until the machine is known', () => {
    const [copy, known] = [true, false].map((isCopy): Event => ({ kind: 'machine', isCopy, nowMs: 0 }));
    expect(acts(play(copy!, ...booted).effects)).toEqual([]);
    expect(acts(play(copy!, ...booted, confirmed).effects)).toEqual([]);
    expect(acts(play(copy!, ...booted, known!).effects)).toEqual([`start ${name}`]);
  });

  it('never starts an instance that the current configs lack', () => {
    expect(acts(play(...booted, configured(), confirmed).effects)).toEqual([]);
  });
});

describe('an exclusive volume', () => {
  const path = '/volumes/data';
  const holder = (name: string, isExclusive = true) => ({
    ...wanted(name),
    volumes: [{ path, isExclusive, expected: null }],
  });
  const wants = (...instances: DesiredInstance[]): Event => ({
    kind: 'configured',
    desired: desired(instances),
    nowMs: 0,
  });
  const next = holder('box/next.0');

  it('passes to the next instance only when the previous one has ended', () => {
    const before = [wants(holder(name)), spawned(), reported, wants(next)];
    expect(acts(play(...before).effects)).toEqual([`stop ${name}`]);
    expect(nextDeadlineMs(play(...before).state)).toBeGreaterThan(killTimeoutMs);
    expect(acts(play(...before, ended(5)).effects)).toEqual([`forget ${name}`, 'start box/next.0']);
  });

  it('goes to one of two instances that are wanted at once, unless the sandbox shares its volumes', () => {
    expect(acts(play(wants(holder(name), next)).effects)).toEqual([`start ${name}`]);
    expect(acts(play(wants(holder(name, false), holder(next.name, false))).effects)).toHaveLength(2);
  });

  const sharer = (name: string, config: string, others: readonly string[], isGuest = false) => ({
    ...wanted(`box/${name}.0`),
    volumes: [
      { path, isExclusive: true, expected: null, sharing: { config, with: others, isGuest, keepsOwner: false } },
    ],
  });
  const web = sharer('web', 'web', ['worker']);

  it.each([
    ['configs that name each other', web, sharer('worker', 'worker', ['web']), 2],
    ['a guest and any holder', next, sharer('run', 'run', [], true), 2],
    ['any holder and a guest', sharer('run', 'run', [], true), next, 2],
    ['configs of which one names the other', web, sharer('worker', 'worker', ['site']), 1],
    ['a config that names one without sharing', web, next, 1],
    ['two instances of one config', sharer('old', 'db', ['db']), sharer('new', 'db', ['db']), 1],
  ])('is shared as the configs say: %s', (_, one, other, count) => {
    expect(acts(play(wants(one, other)).effects)).toHaveLength(count);
  });

  it('is not given to a second instance because a guest has it too', () => {
    const { effects } = play(wants(sharer('run', 'run', [], true), holder('box/old.0'), next));
    expect(acts(effects)).toEqual(['start box/run.0', 'start box/old.0']);
  });

  it('stays with an adopted container that has mounted a part of it', () => {
    const { knots } = found() as Event & { kind: 'found' };
    const adopted: Event = { kind: 'found', knots: [{ ...knots[0]!, holds: [`${path}/part`] }], nowMs: 0 };
    expect(acts(play(adopted, wants(next)).effects)).toEqual([`stop ${name}`]);
  });
});

describe('a daemon with restart: on-failure', () => {
  const load = (definition = 'a'): Event => ({
    kind: 'configured',
    desired: desired([{ ...wanted(name, definition), mayFinish: true }]),
    nowMs: 0,
  });
  const exit = (exitCode: number): Event => ({
    kind: 'ended',
    name,
    status: knotStatus({ phase: 'ended', exitCode }),
    nowMs: 5_000,
  });
  const runs: readonly Event[] = [load(), { kind: 'spawned', name, knot: knot(100), nowMs: 0 }];
  const restart: Event = { kind: 'restart', name, nowMs: 5_000 };
  const phaseAfter = (...events: readonly Event[]) => play(...runs, ...events).state.instances.get(name)?.phase;

  it('is finished only after it has exited with 0 by itself', () => {
    expect(phaseAfter(exit(0), load(), { kind: 'tick', nowMs: 60_000 })).toBe('ended');
    expect(phaseAfter(exit(1))).toBe('starting');
    expect(phaseAfter(restart, exit(0))).toBe('starting');
  });

  it.each([0, 1])(
    'has neither finished nor failed if its knot has stopped it, and it has exited with %d',
    (exitCode) => {
      const status = knotStatus({ phase: 'ended', exitCode, stopped: true });
      const { state } = play(...runs, { kind: 'ended', name, status, nowMs: 5_000 });
      expect(state.instances.get(name)).toMatchObject({ phase: 'starting', failing: null });
    },
  );

  it('starts again on request or with a new definition', () => {
    expect(phaseAfter(exit(0), restart)).toBe('starting');
    expect(phaseAfter(exit(0), load('b'))).toBe('starting');
  });
});

describe('an instance with sleep-after', () => {
  const door = { port: 20_000, target: null, drainMs: 0, sleepAfterMs: 1_000 };
  const network = { door, doors: [], networks: [], hostPorts: [], resolvConf: '' };
  const allowed: Event = { kind: 'configured', desired: desired([{ ...wanted(name), network }]), nowMs: 0 };
  const sleep: Event = { kind: 'sleep', name, nowMs: 10 };
  const wake: Event = { kind: 'wake', name, nowMs: 30 };
  const falling = [configured(), spawned(), reported, allowed, sleep];
  const instanceAfter = (...events: readonly Event[]) => play(...events).state.instances.get(name);

  it('begins asleep, unless it is running already', () => {
    expect(instanceAfter(allowed)?.phase).toBe('asleep');
    expect(nextDeadlineMs(play(allowed).state)).toBeNull();
    expect(instanceAfter(found(), allowed)?.phase).toBe('running');
  });

  it('stops without a failure, and starts without a pause or a restart', () => {
    expect(acts(play(...falling).effects)).toEqual([`stop ${name}`]);
    expect(instanceAfter(...falling, ended(20))).toMatchObject({ phase: 'asleep', lastEnd: null, failing: null });
    expect(instanceAfter(...falling, ended(20), wake)).toMatchObject({ phase: 'starting', restarts: 0 });
    expect(acts(play(...falling, ended(20), wake, wake).effects)).toEqual([]);
  });

  it('starts for a restart, or when it loses the key, also while it is stopping', () => {
    for (const event of [configured('a', 30), { kind: 'restart', name, nowMs: 30 } as const]) {
      expect(instanceAfter(allowed, event)?.phase).toBe('starting');
      expect(instanceAfter(...falling, event, ended(2_000))?.phase).toBe('starting');
    }
  });

  it('is removed without a start', () => {
    expect(acts(play(allowed, empty()).effects)).toEqual([`forget ${name}`]);
  });
});
