import type { JsonObject } from '../../base/json.ts';
import { baseLibrary, type Library } from './library.ts';
import { findLoaded, keepLoaded, type LoadInputs } from './loaded.ts';
import type { LuaState } from './lua-api.ts';
import { createVm, type LuaVm, luaErrorMemory, luaType, minMemoryBytes, readText } from './lua-vm.ts';
import { memoryImage } from './memory-image.ts';
import { addHostFunctions, installSandbox, type SandboxHost } from './sandbox-host.ts';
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
      readonly answers: JsonObject;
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
    const inputs: LoadInputs = {
      sources: { ...request.sources },
      library: (request.library ?? baseLibrary).files,
      isStrict: request.strict === true,
    };
    const { input } = request;
    const isRound = input !== undefined && !isSearch;
    const loaded = isRound ? findLoaded(inputs) : undefined;
    const marks = loaded?.marks ?? { null: 0, array: 0, object: 0, readArray: 0 };
    const host: SandboxHost = { inputs, input, marks, note: log.note, onThread, warnings, times, nowMs };
    const hostFunctions = addHostFunctions(vm, host);
    loaded?.restore(vm.bytes());
    for (const note of loaded?.notes ?? []) log.note(note);
    if (loaded === undefined && !installSandbox(vm, hostFunctions)) return failure('run', textAt(vm, -1));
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

    const seed = BigInt(Math.trunc(request.seed));
    /** Both calls leave four results, of which the first is the kind of a failure. */
    const prepareAndPlay = (): number => {
      if (loaded === undefined) {
        api.lua_pushboolean(state, inputs.isStrict ? 1 : 0);
        api.lua_pushinteger(state, seed);
        const prepared = api.lua_pcallk(state, 2, 4, 0, 0, 0);
        if (prepared !== 0 || input === undefined || textAt(vm, -4) !== '') return prepared;
        const fitsAllSeeds = api.lua_toboolean(state, -3) === 1;
        api.lua_settop(state, -5);
        // A copy of a larger memory would not fit into a new VM.
        if (isRound && fitsAllSeeds && vm.bytes().length === minMemoryBytes)
          keepLoaded({ inputs, restore: memoryImage(vm.bytes()), marks: host.marks, notes: log.notes() });
      }
      api.lua_pushinteger(state, seed);
      return api.lua_pcallk(state, 1, 4, 0, 0, 0);
    };
    const status = withTimeLimit(isSearch ? 2 * searchMs : limits.timeLimitMs, prepareAndPlay);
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
      answers: answers === '' ? {} : (JSON.parse(answers) as JsonObject),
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

function tailLog(): { note(text: string): void; notes(): readonly string[]; text(): string } {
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
    notes: () => [...lines],
    text: cut,
  };
}
