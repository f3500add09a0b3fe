// The state machine of a supervisor. It decides when each child gets which signal.
import type { JobSignal } from '../job-control.ts';

export type SuperviseMode = 'stop-on-failure' | 'wait-all-successful';

export interface SuperviseState {
  readonly mode: SuperviseMode;
  readonly killAfterMs: number;
  /** Children that are to be started, the next one first. */
  readonly waiting: readonly string[];
  /** The child whose start is requested but not yet confirmed. */
  readonly starting: string | null;
  /** Pid, on the host, of each child's program, which leads a process group. */
  readonly running: ReadonlyMap<string, number>;
  /** Those of `running` that are stopped. */
  readonly stopped: ReadonlySet<string>;
  /** Children waiting to read or configure the terminal while another has it, in order of arrival. */
  readonly wantTerminal: readonly string[];
  /** `running` until an event triggers the shutdown, then `stopping`, and `killed` after the timeout. */
  readonly phase: 'running' | 'stopping' | 'killed' | 'ended';
  readonly exitCode: number;
}

export type SuperviseEvent =
  | { readonly kind: 'started'; readonly name: string; readonly pid: number }
  | { readonly kind: 'not-started'; readonly name: string; readonly problem: string }
  /** 0 to 255: its own code, or 128 + the signal that ended it. */
  | { readonly kind: 'exited'; readonly name: string; readonly exitCode: number }
  | { readonly kind: 'stopped'; readonly name: string; readonly by: 'terminal-access' | 'stop' }
  /** The supervisor got a signal. */
  | { readonly kind: 'signal'; readonly signal: JobSignal }
  /** `killAfterMs` have passed since the last `arm-timer`. */
  | { readonly kind: 'timeout' };

/** The current foreground group of the terminal; `none`: there is no terminal. */
export type Foreground =
  | { readonly kind: 'supervisor' }
  | { readonly kind: 'child'; readonly name: string }
  | { readonly kind: 'elsewhere' }
  | { readonly kind: 'none' };

export type SuperviseEffect =
  /** Answered by `started` or `not-started`. */
  | { readonly kind: 'start'; readonly name: string }
  | { readonly kind: 'signal-group'; readonly name: string; readonly signal: JobSignal }
  | { readonly kind: 'signal-child'; readonly name: string; readonly signal: JobSignal }
  /** Sends SIGKILL to the child and all its descendants. */
  | { readonly kind: 'kill'; readonly name: string }
  | { readonly kind: 'arm-timer'; readonly ms: number }
  /** A line for stdout. */
  | { readonly kind: 'print'; readonly line: string }
  /** A line for stderr. */
  | { readonly kind: 'tell'; readonly line: string }
  | { readonly kind: 'hand-over-terminal'; readonly name: string }
  | { readonly kind: 'take-terminal' }
  /** SIGSTOP for the supervisor, so that the caller's shell sees a stopped job. */
  | { readonly kind: 'stop-self' }
  | { readonly kind: 'end'; readonly exitCode: number };

export interface SuperviseStep {
  readonly state: SuperviseState;
  readonly effects: readonly SuperviseEffect[];
}

const cannotStart = 127;
const signalNumbers = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGTERM: 15 } as const;

/** Children are started in the order of `names`, each as soon as the one before it runs. */
export function beginSupervision(names: readonly string[], mode: SuperviseMode, killAfterMs: number): SuperviseStep {
  const state: SuperviseState = {
    mode,
    killAfterMs,
    waiting: names,
    starting: null,
    running: new Map(),
    stopped: new Set(),
    wantTerminal: [],
    phase: 'running',
    exitCode: 0,
  };
  return goOn(state, []);
}

export function superviseStep(state: SuperviseState, event: SuperviseEvent, foreground: Foreground): SuperviseStep {
  if (state.phase === 'ended') return { state, effects: [] };
  switch (event.kind) {
    case 'started':
      return started(state, event);
    case 'not-started': {
      const known = { ...state, starting: null };
      const message: SuperviseEffect = {
        kind: 'tell',
        line: `child ${event.name} cannot be started: ${event.problem}`,
      };
      return shutDown(known, cannotStart, [message]);
    }
    case 'exited':
      return exited(state, event, foreground);
    case 'stopped':
      return stopped(state, event, foreground);
    case 'signal':
      return signalled(state, event.signal, foreground);
    case 'timeout':
      return state.phase === 'stopping' ? kill(state) : { state, effects: [] };
    default:
      return event satisfies never;
  }
}

function started(state: SuperviseState, { name, pid }: Extract<SuperviseEvent, { kind: 'started' }>): SuperviseStep {
  const known: SuperviseState = { ...state, starting: null, running: new Map([...state.running, [name, pid]]) };
  switch (state.phase) {
    case 'running':
    case 'ended':
      return goOn(known, []);
    case 'stopping':
      return goOn(known, [{ kind: 'signal-child', name, signal: 'SIGTERM' }, ...patience(known)]);
    case 'killed':
      return goOn(known, [{ kind: 'kill', name }]);
    default:
      return state.phase satisfies never;
  }
}

/** Starts the next child if one is due, or ends if no child is left. */
function goOn(state: SuperviseState, effects: readonly SuperviseEffect[]): SuperviseStep {
  const [next, ...waiting] = state.waiting;
  if (state.starting !== null) return { state, effects };
  if (state.phase === 'running' && next !== undefined) {
    return { state: { ...state, starting: next, waiting }, effects: [...effects, { kind: 'start', name: next }] };
  }
  if (state.running.size > 0) return { state, effects };
  return { state: { ...state, phase: 'ended' }, effects: [...effects, { kind: 'end', exitCode: state.exitCode }] };
}

/** The first reason to end decides the exit code. */
function shutDown(state: SuperviseState, exitCode: number, effects: readonly SuperviseEffect[]): SuperviseStep {
  if (state.phase !== 'running') return goOn({ ...state, waiting: [] }, effects);
  const stopping: SuperviseState = { ...state, phase: 'stopping', exitCode, waiting: [] };
  return goOn(stopping, [...effects, ...terminate(state), ...patience(state)]);
}

function patience({ running, killAfterMs }: SuperviseState): readonly SuperviseEffect[] {
  return running.size === 0 ? [] : [{ kind: 'arm-timer', ms: killAfterMs }];
}

function terminate(state: SuperviseState): readonly SuperviseEffect[] {
  return [
    ...[...state.running.keys()].map((name): SuperviseEffect => ({ kind: 'signal-child', name, signal: 'SIGTERM' })),
    ...wake(state),
  ];
}

/** A stopped process must be continued before it can handle a signal. */
function wake({ stopped }: SuperviseState): readonly SuperviseEffect[] {
  return [...stopped].map((name) => ({ kind: 'signal-group', name, signal: 'SIGCONT' }));
}

function exited(
  state: SuperviseState,
  { name, exitCode }: Extract<SuperviseEvent, { kind: 'exited' }>,
  foreground: Foreground,
): SuperviseStep {
  const pid = state.running.get(name);
  if (pid === undefined) return { state, effects: [] };
  const running = new Map(state.running);
  running.delete(name);
  const left: SuperviseState = {
    ...state,
    running,
    stopped: new Set(without([...state.stopped], name)),
    wantTerminal: without(state.wantTerminal, name),
  };
  const had = foreground.kind === 'child' && foreground.name === name;
  const next = had && left.phase === 'running' ? passOn(left) : { state: left, effects: [] };
  const effects: readonly SuperviseEffect[] = [...(had ? [{ kind: 'take-terminal' } as const] : []), ...next.effects];
  if (state.phase !== 'running' || (state.mode === 'wait-all-successful' && exitCode === 0)) {
    return goOn(next.state, effects);
  }
  const line = `---------- Process ${name}:${pid} exited with code ${exitCode}. Shutting down -----------`;
  return shutDown(next.state, exitCode, [...effects, { kind: 'print', line }]);
}

/** Passes the terminal to the child that has waited longest. */
function passOn(state: SuperviseState): SuperviseStep {
  const [name, ...wantTerminal] = state.wantTerminal;
  if (name === undefined) return { state, effects: [] };
  return {
    state: { ...state, wantTerminal, stopped: new Set(without([...state.stopped], name)) },
    effects: [
      { kind: 'hand-over-terminal', name },
      { kind: 'signal-group', name, signal: 'SIGCONT' },
    ],
  };
}

function stopped(
  state: SuperviseState,
  { name, by }: Extract<SuperviseEvent, { kind: 'stopped' }>,
  foreground: Foreground,
): SuperviseStep {
  if (!state.running.has(name)) return { state, effects: [] };
  const known: SuperviseState = { ...state, stopped: new Set([...state.stopped, name]) };
  // During shutdown, children do not get the terminal. The timeout kills those that stay stopped.
  if (state.phase !== 'running' || foreground.kind === 'none') return { state: known, effects: [] };
  if (by === 'stop') {
    // Ctrl-Z reaches only the child that has the terminal. Any other child was stopped deliberately.
    const isHolder = foreground.kind === 'child' && foreground.name === name;
    return isHolder ? suspend(first(known, name)) : unchanged(known);
  }
  const waits: SuperviseState = { ...known, wantTerminal: [...without(known.wantTerminal, name), name] };
  switch (foreground.kind) {
    case 'supervisor':
      return passOn(waits);
    case 'child':
      return unchanged(waits);
    case 'elsewhere':
      return suspend(waits);
    default:
      return foreground satisfies never;
  }
}

function unchanged(state: SuperviseState): SuperviseStep {
  return { state, effects: [] };
}

/** The child that had the terminal gets it back first. */
function first(state: SuperviseState, name: string): SuperviseState {
  return {
    ...state,
    wantTerminal: [name, ...without(state.wantTerminal, name)],
  };
}

/** Stops all children and then the supervisor. SIGCONT resumes them. */
function suspend(state: SuperviseState): SuperviseStep {
  const goes = [...state.running.keys()].filter((name) => !state.stopped.has(name));
  return {
    state,
    effects: [
      ...goes.map((name): SuperviseEffect => ({ kind: 'signal-group', name, signal: 'SIGTSTP' })),
      { kind: 'stop-self' },
    ],
  };
}

function signalled(state: SuperviseState, signal: JobSignal, foreground: Foreground): SuperviseStep {
  const names = [...state.running.keys()];
  switch (signal) {
    case 'SIGINT':
    case 'SIGQUIT':
    case 'SIGTERM':
    case 'SIGHUP': {
      // Terminal signals go to the process groups. SIGTERM and SIGHUP go only to their leaders.
      const kind = signal === 'SIGINT' || signal === 'SIGQUIT' ? 'signal-group' : 'signal-child';
      const effects = [...names.map((name): SuperviseEffect => ({ kind, name, signal })), ...wake(state)];
      if (state.phase !== 'running') return { state, effects };
      const exitCode = 128 + signalNumbers[signal];
      return goOn({ ...state, phase: 'stopping', exitCode, waiting: [] }, [...effects, ...patience(state)]);
    }
    case 'SIGCONT': {
      const awake: SuperviseState = { ...state, stopped: new Set() };
      const passed = foreground.kind === 'supervisor' ? passOn(awake) : unchanged(awake);
      const others = names.map((name): SuperviseEffect => ({ kind: 'signal-group', name, signal: 'SIGCONT' }));
      return { state: passed.state, effects: [...passed.effects.slice(0, 1), ...others] };
    }
    case 'SIGTSTP':
    case 'SIGTTIN':
    case 'SIGTTOU': {
      const holder = foreground.kind === 'child' && state.running.has(foreground.name) ? foreground.name : null;
      return suspend(holder === null ? state : first(state, holder));
    }
    default:
      return signal satisfies never;
  }
}

function kill(state: SuperviseState): SuperviseStep {
  const names = [...state.running.keys()];
  const list = names.map((name) => JSON.stringify(name)).join(', ');
  return {
    state: { ...state, phase: 'killed' },
    effects: [
      { kind: 'print', line: `---------- Processes [${list}] are still alive. Killing ... -----------` },
      { kind: 'print', line: 'To let them end by themselves, set kill-unresponsive-after to a larger value' },
      ...names.map((name): SuperviseEffect => ({ kind: 'kill', name })),
    ],
  };
}

function without(names: readonly string[], name: string): readonly string[] {
  return names.filter((each) => each !== name);
}
