import { posix } from 'node:path';
import { isBelow } from '../../../config/paths.ts';
import type { Run } from '../../../vagga/config/common.ts';
import { programCandidates } from '../../../vagga/run/words.ts';
import type { Tree } from '../image/tree.ts';

export interface ProgramPlace {
  readonly tree: Tree;
  readonly workdir: string;
  /** The value of PATH. */
  readonly path: string | undefined;
  /** `default-shell` of vagga. */
  readonly shell: readonly string[] | undefined;
  /** Mount points of volumes and host folders, whose content is not known here. */
  readonly foreign: readonly string[];
}

export type CommandLine = { readonly words: readonly string[] } | { readonly problem: string };

const usualShell = ['/bin/sh', '-c', '$cmdline', '--'];
const builtIns = ['.', ':', 'cd', 'command', 'echo', 'eval', 'exit', 'false', 'kill', 'printf', 'test', 'true'];

/**
 * Returns the absolute path of the program and its arguments. A shell does not forward SIGTERM, and some images have
 * none, so it is avoided where possible.
 */
export function commandLineOf(run: Run, place: ProgramPlace): CommandLine {
  if (run.kind === 'words') return located(run.words, place);
  const { shell = usualShell } = place;
  const inShell = (script: string): CommandLine =>
    located(
      shell.map((word) => (word === '$cmdline' ? script : word)),
      place,
    );
  const line = run.script.trim().replace(/^exec +/, '');
  const words = line.split(/ +/);
  const [first = ''] = words;
  if (line === '') return { problem: 'empty; expected a program' };
  if (shell.join() !== usualShell.join() || /[;&|\n]/.test(line) || !/^[\w./+-]+$/.test(first))
    return inShell(run.script);
  const direct = located(words, place);
  if ('problem' in direct) return builtIns.includes(first) ? inShell(run.script) : direct;
  return /^[\w ./+:,=@%-]+$/.test(line) ? direct : inShell(`exec ${line}`);
}

function located([name = '', ...args]: readonly string[], { tree, workdir, path, foreign }: ProgramPlace): CommandLine {
  const candidates = programCandidates(name, path).map((each) => posix.resolve(workdir, each));
  const program = candidates.find((each) => {
    const item = tree.find(each);
    if (item?.kind === 'file') return item.isExecutable;
    return name.includes('/') && foreign.some((top) => isBelow(tree.resolve(each), top));
  });
  if (program !== undefined) return { words: [program, ...args] };
  const file = candidates.find((each) => tree.find(each)?.kind === 'file');
  if (file !== undefined) return { problem: `${file} is not executable; use chmod +x, or name its interpreter` };
  return {
    problem: name.includes('/') ? `${candidates[0]} is not in the image` : `${name} is not in the PATH of the image`,
  };
}
