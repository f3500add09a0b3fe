import { isObject } from '../../base/json.ts';
import { bytecodeOf } from './bytecode.ts';
import { baseLibrary, type Library } from './library.ts';
import type { LuaState } from './lua-api.ts';
import { type PushMarks, pushJson } from './lua-data.ts';
import { type Reading, type ReadMarks, readJson } from './lua-to-json.ts';
import { createVm, type LuaVm, luaErrorMemory, luaType, minMemoryBytes, readText } from './lua-vm.ts';
import sandboxLua from './sandbox.lua';
import sandboxModulesLua from './sandbox-modules.lua';
import { encodingWarnings } from './sources.ts';
import { withTimeLimit } from './time-limit.ts';

/** Limits of one round. */
export interface SchedulerLimits {
  /** Default 5 s, the usual interval between rounds. */
  readonly timeLimitMs: number;
  /** Default 256 MiB, several times the input of a thousand nodes. At least 16 MiB, the initial size of a VM. */
  readonly memoryLimitBytes: number;
}

export const defaultLimits: SchedulerLimits = { timeLimitMs: 5000, memoryLimitBytes: 256 * 1024 * 1024 };

export interface SchedulerRequest {
  /** Path within scheduler/v1 → text. */
  readonly sources: Readonly<Record<string, string>>;
  /** Default: only the modules of verwalter. */
  readonly library?: Library | undefined;
  /** The input table; without one the sources are only loaded. */
  readonly input?: unknown;
  /** Seeds math.random. */
  readonly seed: number;
  /** Makes writes to globals errors. main.lua can also enable this by returning `strict = true`. */
  readonly strict?: boolean;
}

/** Durations of the phases of a round in ms; `lua` is the scheduler's own code. */
export interface RoundTimes {
  readonly vm: number;
  readonly input: number;
  readonly lua: number;
  readonly output: number;
}

export type SchedulerRun =
  | {
      readonly ok: true;
      /** JSON text of the schedule, not yet checked; undefined without an input. */
      readonly text: string | undefined;
      readonly log: string;
      /** Names the values that JSON cannot represent and the sources that are not UTF-8. */
      readonly warnings: readonly string[];
      /** Answers to actions by id. */
      readonly answers: Readonly<Record<string, unknown>>;
      /** The field `datacenters` of the result, not yet checked. */
      readonly datacenters?: unknown;
      readonly durationMs: number;
      readonly times: RoundTimes;
      /** Size of the VM's memory, which never shrinks during a round. */
      readonly memoryBytes: number;
    }
  | {
      readonly ok: false;
      /** load: invalid sources; run: a Lua error; output: an invalid result; time, memory: an exceeded limit. */
      readonly kind: 'load' | 'run' | 'output' | 'time' | 'memory';
      /** Begins with file and line if Lua knows them. */
      readonly message: string;
      readonly traceback: string;
      readonly log: string;
      readonly durationMs: number;
    };

/** VM instructions between two looks at the clock. They take a few microseconds. */
const instructionsPerHook = 1000;
/** How long a round that has exceeded its time runs again, to find the line of an endless loop. */
const searchMs = 250;
/** A longer debug log loses its beginning. */
const maxLogBytes = 1024 * 1024;

/**
 * Runs the scheduler once in a fresh VM, so that no state survives a round. Blocks the thread for up to `timeLimitMs`
 * and half a second, so call it in a worker (runner.ts). `nowMs` only measures the durations.
 */
export async function runScheduler(
  request: SchedulerRequest,
  limits: SchedulerLimits = defaultLimits,
  nowMs: () => number = () => performance.now(),
): Promise<SchedulerRun> {
  const run = runOnce(request, limits, nowMs, 'round');
  if (run.ok || run.kind !== 'time') return run;
  // The interrupted VM knows only the line of its last call. A hook knows the exact line, but halves the speed of Lua.
  const again = runOnce(request, limits, nowMs, 'search');
  const isLocated = !again.ok && again.kind === 'time' && isAtOrAfter(again.message, run.message);
  return isLocated ? { ...run, message: again.message } : run;
}

/** The same result as that of runScheduler(); null unless the round succeeds in time and in the initial memory of a VM. */
export function runIfSmall(request: SchedulerRequest, timeLimitMs: number): SchedulerRun | null {
  const run = runOnce(request, { timeLimitMs, memoryLimitBytes: minMemoryBytes }, () => performance.now(), 'small');
  return run.ok ? run : null;
}

/** Compares the positions with which two messages begin. True if the other one has no position. */
function isAtOrAfter(message: string, other: string): boolean {
  const [file, line] = message.split(':');
  const [otherFile, otherLine] = other.split(':');
  return Number.isNaN(Number(otherLine)) || (file === otherFile && Number(line) >= Number(otherLine));
}

/** Lua may have been interrupted while it changed its stack, so reading the stack can fail. */
function interruptedAt(vm: LuaVm, thread: LuaState): string {
  try {
    return withTimeLimit(searchMs, () => vm.position(thread)) ?? '';
  } catch {
    return '';
  }
}

function runOnce(
  request: SchedulerRequest,
  limits: SchedulerLimits,
  nowMs: () => number,
  purpose: 'round' | 'search' | 'small',
): SchedulerRun {
  const isSearch = purpose === 'search';
  const started = nowMs();
  const log = tailLog();
  const failure = (
    kind: Extract<SchedulerRun, { ok: false }>['kind'],
    message: string,
    traceback = '',
  ): SchedulerRun => ({
    ok: false,
    kind,
    message,
    traceback,
    log: log.text(),
    durationMs: nowMs() - started,
  });
  let overTime: string | undefined;
  let refusedAt: string | undefined;
  let running: LuaState = 0;
  const memoryFailure = (): SchedulerRun =>
    failure(
      'memory',
      `${refusedAt === undefined || refusedAt === '' ? 'scheduler/v1: ' : refusedAt}memory limit of ${limits.memoryLimitBytes / 1024 / 1024} MiB exceeded`,
    );

  let release = (): void => {};
  try {
    const vm: LuaVm = createVm({
      memoryBytes: Math.max(limits.memoryLimitBytes, minMemoryBytes),
      onRefused() {
        // The scheduler must not notice the lower limit, or its result could depend on it.
        if (purpose === 'small') throw new Error('the round is not small');
        if (running !== 0) refusedAt = vm.position(running);
      },
    });
    release = vm.release;
    const { api, state } = vm;
    const times = { vm: 0, input: 0, output: 0 };
    const warnings = encodingWarnings(request.sources);
    const onThread = (thread: LuaState): void => {
      running = thread;
    };
    if (!installSandbox(vm, request, { note: log.note, onThread, warnings, times, nowMs }))
      return failure('run', textAt(vm, -1));
    times.vm = nowMs() - started;

    running = state;
    const exceeded = (position: string): string =>
      `${position || 'scheduler/v1: '}time limit of ${limits.timeLimitMs} ms exceeded`;
    if (isSearch) {
      const deadline = performance.now() + searchMs;
      vm.hook(state, instructionsPerHook, (where) => {
        if (performance.now() <= deadline) return;
        overTime = exceeded(vm.position(where));
        // Unlike an error of Lua, this passes through pcall.
        throw new Error(overTime);
      });
    }

    api.lua_pushboolean(state, request.strict === true ? 1 : 0);
    api.lua_pushboolean(state, request.input === undefined ? 0 : 1);
    api.lua_pushinteger(state, BigInt(Math.trunc(request.seed)));
    const limitMs = isSearch ? 2 * searchMs : limits.timeLimitMs;
    const status = withTimeLimit(limitMs, () => api.lua_pcallk(state, 3, 4, 0, 0, 0));
    if (status === null)
      return failure('time', `${exceeded(interruptedAt(vm, running))}${isSearch ? ' within one library call' : ''}`);
    if (status === luaErrorMemory) return memoryFailure();
    if (status !== 0) return failure('run', textAt(vm, -1));
    const kind = textAt(vm, -4);
    if (kind === 'load' || kind === 'run' || kind === 'output') {
      const message = textAt(vm, -3);
      return message === 'not enough memory' ? memoryFailure() : failure(kind, message, textAt(vm, -2));
    }
    const hasText = api.lua_type(state, -3) === luaType.string;
    const answers = textAt(vm, -2);
    const datacenters = textAt(vm, -1);
    const durationMs = nowMs() - started;
    return {
      ok: true,
      text: hasText ? textAt(vm, -3) : undefined,
      log: log.text(),
      warnings: warnings.sort(),
      answers: answers === '' ? {} : (JSON.parse(answers) as Record<string, unknown>),
      ...(datacenters === '' ? {} : { datacenters: JSON.parse(datacenters) as unknown }),
      durationMs,
      times: { ...times, lua: durationMs - times.vm - times.input - times.output },
      memoryBytes: vm.bytes().length,
    };
  } catch (thrown) {
    if (overTime !== undefined) return failure('time', overTime);
    return failure('run', thrown instanceof Error ? thrown.message : String(thrown));
  } finally {
    release();
  }
}

/** Compiles a Lua text without running it. Returns the error with chunk name and line, or null. */
export function luaSyntaxProblem(text: string, name: string): string | null {
  const vm = createVm({ memoryBytes: defaultLimits.memoryLimitBytes, onRefused: () => {} });
  const problem = vm.load(text, name) ? null : textAt(vm, -1);
  vm.release();
  return problem;
}

/** The string at a stack index; '' if the value is not a string. */
function textAt(vm: LuaVm, index: number): string {
  return vm.api.lua_type(vm.state, index) === luaType.string ? readText(vm, vm.text(vm.state, index)) : '';
}

interface SandboxHost {
  readonly note: (text: string) => void;
  /** Gets the coroutine in which the scheduler will run. */
  readonly onThread: (thread: LuaState) => void;
  readonly warnings: string[];
  readonly times: { input: number; output: number };
  readonly nowMs: () => number;
}

/** Loads the Lua side and leaves its function for the round on the stack. */
function installSandbox(
  vm: LuaVm,
  request: SchedulerRequest,
  { note, onThread, warnings, times, nowMs }: SandboxHost,
): boolean {
  const { api, state } = vm;
  let marks: ReadMarks = { null: 0, array: 0, object: 0, readArray: 0 };
  const timed = (what: 'input' | 'output', run: () => void): void => {
    const from = nowMs();
    run();
    times[what] += nowMs() - from;
  };
  // Arguments and results as sandbox.lua uses them; it checks their types.
  const hostFunctions: readonly ((on: LuaState) => number)[] = [
    (on) => {
      note(readText(vm, vm.text(on, 1)));
      return 0;
    },
    (on) => {
      const [nil, array, object, readArray] = [1, 2, 3, 4].map((index) => api.lua_topointer(on, index));
      marks = { null: nil ?? 0, array: array ?? 0, object: object ?? 0, readArray: readArray ?? 0 };
      return 0;
    },
    (on) => {
      timed('input', () => pushInput(vm, on, request.input, { null: 1, readArray: 2 }));
      onThread(api.lua_tothread(on, 3));
      return 1;
    },
    (on) => {
      const name = readText(vm, vm.text(on, 2));
      const tolerant = api.lua_toboolean(on, 3) === 1;
      const reading: Reading = {
        name,
        notFinite(path) {
          if (!tolerant) vm.raise(on, `${path}: number is not finite`);
          warnings.push(`${path.replace(/^schedule\.?/, '')}: number is not finite; null is written instead`);
        },
        fail: (message) => vm.raise(on, message),
      };
      api.lua_settop(on, 1);
      timed('output', () => vm.pushBytes(on, readJson(vm, on, marks, reading)));
      return 1;
    },
    (on) => {
      const text = readText(vm, vm.text(on, 1));
      let value: unknown;
      try {
        value = JSON.parse(text);
      } catch {
        // Omits V8's message, which depends on its version, because a scheduler may store the error.
        vm.raise(on, `json.decode: not JSON: ${text.length} characters, beginning '${text.slice(0, 40)}'`);
      }
      if (value === null) api.lua_pushvalue(on, 2);
      else pushJson(vm, on, value, { null: 2, readArray: 3 });
      return 1;
    },
    (on) => {
      const path = readText(vm, vm.text(on, 1));
      const own = Object.hasOwn(request.sources, path) ? request.sources[path] : undefined;
      const { files } = request.library ?? baseLibrary;
      const source = own ?? (Object.hasOwn(files, path) ? files[path] : undefined);
      if (source === undefined) return 0;
      const name = own === undefined ? `@${path}` : `@scheduler/v1/${path}`;
      const code = bytecodeOf(source, name);
      // Lua reports the error when it loads the text.
      if (code === null) vm.pushText(on, source);
      else vm.pushBytes(on, code);
      vm.pushText(on, name);
      vm.pushText(on, code === null ? 't' : 'b');
      return 3;
    },
  ];
  const load = (text: string, name: string): boolean => vm.load(bytecodeOf(text, name) ?? text, name);
  if (!load(sandboxLua, '=sandbox')) return false;
  for (const run of hostFunctions) api.lua_pushcclosure(state, vm.cFunction(run), 0);
  if (!load(sandboxModulesLua, '=sandbox-modules')) return false;
  return api.lua_pcallk(state, hostFunctions.length + 1, 1, 0, 0, 0) === 0;
}

/** Ids of actions are integer keys in Lua, decimal strings in JSON. */
function pushInput(vm: LuaVm, on: LuaState, input: unknown, marks: PushMarks): void {
  if (!isObject(input)) {
    pushJson(vm, on, input, marks);
    return;
  }
  const { api } = vm;
  pushJson(vm, on, { ...input, actions: undefined }, marks);
  const actions = Object.entries(isObject(input.actions) ? input.actions : {});
  vm.pushText(on, 'actions');
  api.lua_createtable(on, 0, actions.length);
  for (const [id, action] of actions) {
    if (action === null) continue;
    if (/^\d{1,15}$/.test(id)) api.lua_pushinteger(on, BigInt(id));
    else vm.pushText(on, id);
    pushJson(vm, on, action, marks);
    api.lua_rawset(on, -3);
  }
  api.lua_rawset(on, -3);
}

function tailLog(): { note(text: string): void; text(): string } {
  let lines: string[] = [];
  let size = 0;
  const cut = (): string => {
    const text = lines.join('\n');
    const bytes = Buffer.from(text);
    if (bytes.length <= maxLogBytes) return text;
    let from = bytes.length - maxLogBytes;
    // Cuts at a character boundary.
    while (((bytes[from] ?? 0) & 0xc0) === 0x80) from++;
    return bytes.toString('utf8', from);
  };
  return {
    note(text) {
      lines.push(text);
      size += text.length + 1;
      if (size <= 2 * maxLogBytes) return;
      lines = [cut()];
      size = lines[0]?.length ?? 0;
    },
    text: cut,
  };
}
