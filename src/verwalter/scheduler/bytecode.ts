import { createVm } from './lua-vm.ts';

const compiled = new Map<string, { readonly text: string; readonly code: Buffer | null }>();
/** Enough for the largest source file. */
const memoryBytes = 256 * 1024 * 1024;

/**
 * Compiles a chunk once; null if it has an error. Uses a VM of its own, so that the memory of a round does not depend
 * on whether the chunk was known.
 */
export function bytecodeOf(text: string, name: string): Buffer | null {
  const known = compiled.get(name);
  if (known?.text === text) return known.code;
  const vm = createVm({ memoryBytes, onRefused: () => {} });
  let code: Buffer | null = null;
  vm.load('return string.dump(...)', '=dump');
  if (vm.load(text, name) && vm.api.lua_pcallk(vm.state, 1, 1, 0, 0, 0) === 0) {
    const { pointer, length } = vm.text(vm.state, -1);
    code = Buffer.from(vm.bytes().subarray(pointer, pointer + length));
  }
  vm.release();
  compiled.set(name, { text, code });
  return code;
}
