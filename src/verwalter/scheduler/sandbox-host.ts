// The functions that sandbox.lua gets from its host.
import { isObject } from '../../base/json.ts';
import { bytecodeOf } from './bytecode.ts';
import type { LoadInputs } from './loaded.ts';
import type { LuaState } from './lua-api.ts';
import { type PushMarks, pushJson } from './lua-data.ts';
import { type Reading, type ReadMarks, readJson } from './lua-to-json.ts';
import { type LuaVm, readText } from './lua-vm.ts';
import sandboxLua from './sandbox.lua';
import sandboxModulesLua from './sandbox-modules.lua';

/** The size of RanState in lmathlib.c. */
const generatorBytes = 32;

export interface SandboxHost {
  readonly inputs: LoadInputs;
  readonly input: unknown;
  /** The addresses of the sandbox's tables, which it reports at its start. */
  marks: ReadMarks;
  readonly note: (text: string) => void;
  /** Gets the coroutine in which the scheduler will run. */
  readonly onThread: (thread: LuaState) => void;
  readonly warnings: string[];
  readonly times: { input: number; output: number };
  readonly nowMs: () => number;
}

/** Returns their indexes in the function table. These are the same in each VM. */
export function addHostFunctions(vm: LuaVm, host: SandboxHost): readonly number[] {
  const { api } = vm;
  const { inputs, note, onThread, warnings, times, nowMs } = host;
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
      host.marks = { null: nil ?? 0, array: array ?? 0, object: object ?? 0, readArray: readArray ?? 0 };
      return 0;
    },
    (on) => {
      timed('input', () => pushInput(vm, on, host.input, { null: 1, readArray: 2 }));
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
      timed('output', () => vm.pushBytes(on, readJson(vm, on, host.marks, reading)));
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
      const { sources, library } = inputs;
      const own = Object.hasOwn(sources, path) ? sources[path] : undefined;
      const source = own ?? (Object.hasOwn(library, path) ? library[path] : undefined);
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
    (on) => {
      const at = api.lua_topointer(on, 1);
      vm.pushBytes(on, Buffer.from(vm.bytes().subarray(at, at + generatorBytes)));
      return 1;
    },
  ];
  return hostFunctions.map((run) => vm.cFunction(run));
}

/** Leaves the sandbox's functions `play` and `prepare` on the stack, or an error message. */
export function installSandbox(vm: LuaVm, hostFunctions: readonly number[]): boolean {
  const { api, state } = vm;
  const load = (text: string, name: string): boolean => vm.load(bytecodeOf(text, name) ?? text, name);
  if (!load(sandboxLua, '=sandbox')) return false;
  for (const index of hostFunctions) api.lua_pushcclosure(state, index, 0);
  if (!load(sandboxModulesLua, '=sandbox-modules')) return false;
  return api.lua_pcallk(state, hostFunctions.length + 1, 2, 0, 0, 0) === 0;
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
