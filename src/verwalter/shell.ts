import { earliestTimer } from '../base/earliest-timer.ts';
import { settledText } from './actions/action-text.ts';
import { type ActionTracker, actionTracker } from './actions/action-tracker.ts';
import type { Configuration } from './configuration/configuration.ts';
import { defaultMaxShrink } from './decide/guard.ts';
import { isStranded } from './decide/loss.ts';
import { type Effect, type Event, initialState, type State } from './decide/state.ts';
import { step } from './decide/step.ts';
import { reportErrorOf } from './decide/trouble.ts';
import type { ErrorBoard } from './error-board.ts';
import type { ScheduleStamp } from './ports.ts';
import { type Counts, counted, noCounts } from './round/counts.ts';
import { leaderRounds, type Rounds } from './round/rounds.ts';
import { tickDelayMs } from './round/tick-delay.ts';
import { fetchSchedule } from './schedule/fetch.ts';
import { recoverSchedule } from './schedule/recovery.ts';
import { hadSchedule, readRemains } from './schedule/remains.ts';
import type { Schedule } from './schedule/schedule.ts';
import { loadSchedule, saveSchedule, takeStartEmpty, updateScheduleCopy } from './schedule/storage.ts';
import type { Services } from './services.ts';
import type { VerwalterOptions } from './verwalter.ts';

export interface ShellParts {
  readonly services: Services;
  /** Not called before the first event. */
  readonly configuration: () => Configuration;
  readonly errors: ErrorBoard;
  readonly log: (line: string) => void;
  /** The status of the node may have changed. */
  readonly changed: () => void;
}

/** Runs step() and performs its effects. */
export interface Shell {
  readonly rounds: Rounds;
  readonly tracker: ActionTracker;
  state(): State;
  /** The schedule that this node announces. */
  stamp(): ScheduleStamp | null;
  counts(): Counts;
  dispatch(event: Event): void;
  /** Dispatches the current leadership and members. */
  lookAtCluster(): void;
  /** Whether the running round has this action. */
  isUnderWay(id: number): boolean;
  stop(): void;
}

export function startShell(
  options: VerwalterOptions,
  { services, configuration, errors, log, changed }: ShellParts,
): Shell {
  const { peers, storageDir } = options;
  const { renderer, runner, timeTravel } = services;
  const settings = {
    selfId: peers.self.id,
    roundIntervalMs: options.roundIntervalMs ?? 5000,
    maxShrink: options.maxShrink ?? defaultMaxShrink,
  };
  const stored = loadSchedule(storageDir, (line) => errors.set('storage', line));
  let state = initialState(settings, stored, stored === null && hadSchedule(storageDir, log));
  let stamp: ScheduleStamp | null = state.lastKnown;
  let counts = noCounts;
  let isStopped = false;
  let fetchedHash = '';
  const timer = earliestTimer(tick);
  const rounds = leaderRounds(options, {
    runner,
    timeTravel,
    configuration,
    errors,
    state: () => state,
    dispatch,
    log,
  });
  const tracker = actionTracker({
    dispatch,
    isUnderWay,
    onSettled: (settled) => renderer.noteChange(state.lastKnown?.hash ?? '', settledText(settled)),
    nowMs: () => performance.now(),
  });

  // A file from before the loss is no decision about it.
  onDisk(() => takeStartEmpty(storageDir));
  if (stored !== null) onDisk(() => updateScheduleCopy(storageDir, stored));
  if (state.loss !== null) void search();

  async function search(): Promise<void> {
    const found = recoverSchedule(await readRemains(options, timeTravel.recorder, log), options.policy);
    const outcome =
      found === null
        ? 'this host has no current copy; it changes nothing until it has a schedule'
        : `${found.source} (${found.schedule.hash.slice(0, 8)}) replaces it, unless another host has a newer one`;
    log(`the stored schedule is missing or damaged: ${outcome}`);
    dispatch({ kind: 'searched', schedule: found?.schedule ?? null });
  }

  function startEmptyIfAsked(): void {
    if (!takeStartEmpty(storageDir)) return;
    log('the operator has given the lost schedule up: the cluster starts empty');
    dispatch({ kind: 'start-empty' });
  }

  function lookAtCluster(): void {
    dispatch({ kind: 'cluster', leadership: peers.leadership(), members: peers.members() });
  }

  function tick(): void {
    // The cluster reports no change when it hears a peer, but a gathering leader waits for that.
    if (state.phase.kind === 'gathering') lookAtCluster();
    if (isStranded(state)) onDisk(startEmptyIfAsked);
    dispatch({ kind: 'tick' });
  }

  function dispatch(event: Event): void {
    if (isStopped) return;
    const before = state;
    const nowMs = performance.now();
    const result = step(state, event, { nowMs, wallMs: Date.now(), random: Math.random });
    state = result.state;
    timer.plan(Math.ceil(tickDelayMs(state, nowMs)));
    counts = counted(counts, event, result.effects);
    if (before.errors.scheduler !== state.errors.scheduler)
      errors.set('scheduler', state.errors.scheduler, event.kind === 'round-failed' ? event.limit : undefined);
    if (before.errors.guard !== state.errors.guard) errors.set('guard', state.errors.guard);
    errors.set('fetch', state.errors.fetch ?? reportErrorOf(state));
    // The reason for the loss is in the log, and the disk may be sound.
    if (isStranded(state) && !isStranded(before)) errors.set('storage', null);
    errors.set('schedule_lost', isStranded(state) ? 'no host that answers has a schedule; nothing is changed' : null);
    for (const effect of result.effects) perform(effect);
    const isOther =
      before.phase.kind !== state.phase.kind ||
      before.errors !== state.errors ||
      before.loss !== state.loss ||
      reportErrorOf(before) !== reportErrorOf(state);
    if (isOther || result.effects.length > 0) changed();
  }

  function perform(effect: Effect): void {
    switch (effect.kind) {
      case 'fetch':
        // If a patch has not led to the schedule, the next request is for the whole.
        void fetchSchedule(options.peerHttp, effect, effect.hash === fetchedHash ? null : state.lastKnown, dispatch);
        fetchedHash = effect.hash;
        return;
      case 'start-round':
        void rounds.run(effect);
        return;
      case 'may-lead':
        if (!effect.allowed && state.outageSinceMs !== null) {
          log('most hosts cannot reach this one by TCP: it is no longer the leader, and lets others try for a minute');
        } else if (!effect.allowed && state.errors.scheduler !== null) {
          log(
            'no round has gone well for five minutes: this host is no longer the leader, and lets others try for a minute',
          );
        }
        peers.mayLead(effect.allowed);
        return;
      case 'announce':
        stamp = effect.stamp;
        return;
      case 'persist':
        persist(effect.schedule);
        return;
      case 'render':
        renderer.render(effect.schedule, effect.schedule.origin === peers.self.id ? (rounds.last()?.log ?? '') : '');
        return;
      case 'action-queued':
      case 'action-refused':
      case 'action-answered':
        tracker.perform(effect);
        return;
      default:
        effect satisfies never;
    }
  }

  function persist(schedule: Schedule): void {
    onDisk(() => {
      saveSchedule(storageDir, schedule);
      errors.set('storage', null);
    });
  }

  function onDisk(work: () => void): void {
    try {
      work();
    } catch (error) {
      errors.set('storage', (error as Error).message);
    }
  }

  function isUnderWay(id: number): boolean {
    return state.phase.kind === 'leading' && state.phase.running?.actions.some((action) => action.id === id) === true;
  }

  return {
    rounds,
    tracker,
    state: () => state,
    stamp: () => stamp,
    counts: () => counts,
    dispatch,
    lookAtCluster,
    isUnderWay,
    stop() {
      isStopped = true;
      timer.close();
      tracker.close();
    },
  };
}
