// Finds the processor architecture that a program needs.
import type { Tree } from '../image/tree.ts';

/** `e_machine` of elf(5), with the names that OCI uses. Hosts have one of these two. */
const machines: Readonly<Record<number, string>> = { 62: 'amd64', 183: 'arm64' };
/** Linux reads this much of a `#!` line, and follows this many interpreters (execve(2)). */
const headBytes = 256;
const maxInterpreters = 4;

/** Undefined: the file is not in the image, or is for neither architecture. A script needs that of its interpreter. */
export function architectureOf(tree: Tree, executable: string, depth = 0): string | undefined {
  const head = tree.readHead(executable, headBytes);
  if (head === null) return undefined;
  if (head.length >= 20 && head.toString('latin1', 0, 4) === '\x7fELF') return machines[head.readUInt16LE(18)];
  const interpreter = /^#![ \t]*(\/\S+)/.exec(head.toString())?.[1];
  return interpreter === undefined || depth === maxInterpreters
    ? undefined
    : architectureOf(tree, interpreter, depth + 1);
}
