/** The C types lua_CFunction and lua_Hook. */
export type Signature = 'cFunction' | 'hook';
type HostFunction = (state: number) => unknown;

/** JavaScript functions in the function table of a Lua instance. */
export interface HostFunctions {
  /** Returns the index in the table. */
  add(signature: Signature, run: HostFunction): number;
  /** Removes all functions. The next ones get the same indexes as in a new instance. */
  clear(): void;
}

const i32 = 0x7f;
const types = { cFunction: [0x60, 1, i32, 1, i32], hook: [0x60, 2, i32, i32, 0] } as const;
const wrappers: Partial<Record<Signature, WebAssembly.Module>> = {};

/** A table accepts only exports of modules. This module imports a function and exports it again. */
function wrapperOf(type: readonly number[]): WebAssembly.Module {
  return new WebAssembly.Module(
    Uint8Array.from(
      [
        [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
        [1, type.length + 1, 1, ...type],
        [2, 7, 1, 1, 0x65, 1, 0x66, 0, 0],
        [7, 5, 1, 1, 0x66, 0, 0],
      ].flat(),
    ),
  );
}

/** Reuses the entries of the table, because V8 compiles code for each new one. */
export function hostFunctions(table: WebAssembly.Table): HostFunctions {
  const first = table.length;
  const signatures: Signature[] = [];
  let functions: HostFunction[] = [];
  const install = (slot: number, signature: Signature): void => {
    if (slot === signatures.length) table.grow(1);
    wrappers[signature] ??= wrapperOf(types[signature]);
    const f: HostFunction = (state) => functions[slot]?.(state);
    table.set(first + slot, new WebAssembly.Instance(wrappers[signature], { e: { f } }).exports.f);
    signatures[slot] = signature;
  };
  return {
    add(signature, run) {
      const slot = functions.push(run) - 1;
      if (signatures[slot] !== signature) install(slot, signature);
      return first + slot;
    },
    clear() {
      functions = [];
    },
  };
}
