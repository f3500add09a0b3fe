import { type HostFunctions, hostFunctions } from './host-functions.ts';
import type { LuaApi, LuaState } from './lua-api.ts';
import { memoryImage } from './memory-image.ts';

// Instantiates wasmoon's WebAssembly build of Lua 5.4. Every round starts with the same memory and a stopped clock,
// because Lua seeds its string hash and the pivots of table.sort from the clock. wasmoon's own loader takes 48 ms,
// shares the memory between engines, and calls JavaScript for each allocation to enforce a limit.

export interface VmLimits {
  readonly memoryBytes: number;
  /** Called when Lua is refused more memory; it then collects garbage and, if that is not enough, raises an error. */
  readonly onRefused: () => void;
}

export interface LuaInstance {
  readonly api: LuaApi;
  /** Has the standard libraries. */
  readonly state: LuaState;
  readonly functions: HostFunctions;
  /** The current memory. Each growth replaces the object. */
  bytes(): Buffer;
  setLimits(limits: VmLimits): void;
  /** Restores the state of a new instance. Returns false if its memory, which cannot shrink, is larger than needed. */
  reset(): boolean;
}

const noGrowth: VmLimits = { memoryBytes: 0, onRefused: () => {} };
const pageBytes = 65_536;
/** Small steps copy the memory often; large steps waste it. */
const growByBytes = 8 * 1024 * 1024;

/** Emscripten's longjmp throws this value through JavaScript frames, up to the invoke_ call of its setjmp. */
const longjmp = Number.POSITIVE_INFINITY;

export function instantiate(module: WebAssembly.Module): LuaInstance {
  let limits = noGrowth;
  const refuse = (name: string) => (): never => {
    throw new Error(`the scheduler's VM has no ${name}`);
  };
  const imports: Record<string, Record<string, (...args: number[]) => unknown>> = {};
  for (const { module: from, name } of WebAssembly.Module.imports(module)) {
    imports[from] ??= {};
    imports[from][name] = refuse(name);
  }
  const has = (from: string, functions: Record<string, (...args: number[]) => unknown>): void => {
    Object.assign(imports[from] ?? {}, functions);
  };
  has('wasi_snapshot_preview1', {
    environ_sizes_get: (count = 0, size = 0) => {
      buffer.writeUInt32LE(0, count);
      buffer.writeUInt32LE(0, size);
      return 0;
    },
    environ_get: () => 0,
    // io.stdout is closed by nobody; nothing is ever written to it.
    fd_close: () => 0,
  });
  has('env', {
    emscripten_date_now: () => 0,
    emscripten_get_now: () => 0,
    _emscripten_get_now_is_monotonic: () => 1,
    _emscripten_throw_longjmp: () => {
      throw longjmp;
    },
    invoke_vii: (index = 0, a = 0, b = 0) => {
      const stack = api.stackSave();
      try {
        (api.__indirect_function_table.get(index) as (a: number, b: number) => void)(a, b);
      } catch (thrown) {
        api.stackRestore(stack);
        if (thrown !== longjmp) throw thrown;
        api.setThrew(1, 0);
      }
    },
    emscripten_resize_heap: (wanted = 0) => {
      const min = wanted >>> 0;
      const now = api.memory.buffer.byteLength;
      const target = Math.min(Math.max(min, now + growByBytes), limits.memoryBytes);
      if (min > limits.memoryBytes) {
        limits.onRefused();
        return 0;
      }
      try {
        api.memory.grow(Math.ceil((target - now) / pageBytes));
      } catch {
        limits.onRefused();
        return 0;
      }
      buffer = Buffer.from(api.memory.buffer);
      return 1;
    },
  });
  const api = new WebAssembly.Instance(module, imports).exports as unknown as LuaApi;
  let buffer = Buffer.from(api.memory.buffer);
  api.__wasm_call_ctors();
  const state = api.luaL_newstate();
  api.luaL_openlibs(state);

  // The memory, the stack pointer and the function table are all the state that Lua can change.
  const initial = { bytes: buffer.length, stack: api.stackSave() };
  const restoreMemory = memoryImage(buffer);
  const functions = hostFunctions(api.__indirect_function_table);
  return {
    api,
    state,
    functions,
    bytes: () => buffer,
    setLimits(next) {
      limits = next;
    },
    reset() {
      const usedBytes = restoreMemory(buffer);
      if (buffer.length > initial.bytes && usedBytes <= buffer.length - growByBytes) return false;
      api.stackRestore(initial.stack);
      functions.clear();
      limits = noGrowth;
      return true;
    },
  };
}
