import type { Entry } from '../../config/entry.ts';
import type { ReadFile } from '../../config/expand.ts';
import { type ConfigProblem, formatProblem, sortProblems } from '../../config/problem.ts';
import type { Command } from './command.ts';
import type { Container } from './container.ts';
import { type ReadVaggaFile, readVaggaFile } from './file.ts';
import { referenceProblems } from './references.ts';
import { compatibleVersion, isAtLeast } from './vagga-version.ts';

/** All containers and commands of a project, including those of mixins. */
export interface Project {
  /** Absolute folder. */
  readonly root: string;
  /** The main file, relative to `root`. If there is none, the local mixin that marks the project. */
  readonly file: string;
  /** There is no vagga.yaml, and `file` is a Dockerfile. */
  readonly isDockerfile?: true;
  readonly containers: ReadonlyMap<string, Container>;
  readonly commands: ReadonlyMap<string, Command>;
  /** Which file, relative to `root`, each command comes from. */
  readonly commandFiles: ReadonlyMap<string, string>;
  /**
   * The errors of each container (`containers.NAME`) and command (`commands.NAME`). They are reported only when that
   * entry is used, so the other entries still work.
   */
  readonly mistakes: ReadonlyMap<string, readonly string[]>;
  /** Mixins that were left out, and why. */
  readonly warnings: readonly string[];
}

export type LoadedProject =
  | { readonly kind: 'loaded'; readonly project: Project }
  | { readonly kind: 'refused'; readonly problems: readonly ConfigProblem[]; readonly warnings: readonly string[] }
  | { readonly kind: 'too-old'; readonly needs: string };

/** Candidates for the main file. The first that exists is used. */
export const mainFiles = ['.vagga/vagga.yaml', 'vagga.yaml'] as const;
/** Personal mixins that should not be committed. If two define the same name, the later one wins. */
export const localFiles = ['vagga.local.yaml', '.vagga.local.yaml', '.vagga/local.yaml'] as const;

const deepestMixin = 16;

interface Collected {
  readonly mistakes: Map<string, readonly ConfigProblem[]>;
  readonly containers: Map<string, { readonly value: Container; readonly from: ReadVaggaFile }>;
  readonly commands: Map<string, { readonly value: Command; readonly from: ReadVaggaFile }>;
  readonly warnings: string[];
}

/**
 * Reads a project. `files` lists the entries of `mainFiles` and `localFiles` that exist. `read` takes paths relative to
 * `root`. A missing or invalid mixin is skipped with a warning. The main file must be valid.
 */
export function loadProject(root: string, files: readonly string[], read: ReadFile): LoadedProject {
  const isEnough = (needs: string): boolean => isAtLeast(compatibleVersion, needs);
  const collected: Collected = { containers: new Map(), commands: new Map(), mistakes: new Map(), warnings: [] };
  const mainFile = mainFiles.find((file) => files.includes(file));
  const main = mainFile === undefined ? null : readVaggaFile(mainFile, read, isEnough);
  if (main?.kind === 'too-old') return { kind: 'too-old', needs: main.needs };
  if (main?.kind === 'refused') return { kind: 'refused', problems: main.problems, warnings: [] };

  // Lowest precedence first.
  if (main !== null) addMixins(collected, main, read, isEnough, [main.file]);
  const locals = localFiles.filter((file) => files.includes(file));
  for (const file of locals) addMixin(collected, file, read, isEnough, []);
  if (main !== null) add(collected, main);

  for (const { entry, isCircle, problem } of referenceProblems(collected)) {
    collected.mistakes.set(entry, [...(collected.mistakes.get(entry) ?? []), problem]);
    // Break the cycle, so that code that follows base containers terminates.
    if (isCircle) collected.containers.delete(entry.slice('containers.'.length));
  }
  const { warnings } = collected;
  const values = <T>(found: ReadonlyMap<string, { readonly value: T }>): ReadonlyMap<string, T> =>
    new Map([...found].map(([name, { value }]) => [name, value]));
  return {
    kind: 'loaded',
    project: {
      root,
      file: mainFile ?? locals[0] ?? mainFiles[1],
      containers: values(collected.containers),
      commands: values(collected.commands),
      commandFiles: new Map([...collected.commands].map(([name, { from }]) => [name, from.file])),
      mistakes: new Map(
        [...collected.mistakes].map(([entry, problems]) => [entry, sortProblems(problems).map(formatProblem)]),
      ),
      warnings,
    },
  };
}

type Loaded = Extract<ReadVaggaFile, { kind: 'loaded' }>;
type IsEnough = (needs: string) => boolean;

function addMixins(to: Collected, from: Loaded, read: ReadFile, isEnough: IsEnough, chain: readonly string[]): void {
  const folder = from.file.split('/').slice(0, -1);
  for (const mixin of from.value.mixins) addMixin(to, [...folder, mixin].join('/'), read, isEnough, chain);
}

function addMixin(to: Collected, file: string, read: ReadFile, isEnough: IsEnough, chain: readonly string[]): void {
  const why = tryMixin(to, file, read, isEnough, chain);
  if (why !== null) to.warnings.push(`mixin ${file} is left out: ${why}`);
}

/** Returns null if the mixin was added. */
function tryMixin(
  to: Collected,
  file: string,
  read: ReadFile,
  isEnough: IsEnough,
  chain: readonly string[],
): string | null {
  if (chain.includes(file)) return 'it is a mixin of itself';
  if (chain.length > deepestMixin) return `more than ${deepestMixin} mixins within mixins`;
  const mixin = readVaggaFile(file, read, isEnough);
  switch (mixin.kind) {
    case 'too-old':
      return `it needs vagga ${mixin.needs}, this is ${compatibleVersion}`;
    case 'refused':
      return mixin.problems.map(formatProblem).join('\n  ');
    case 'loaded':
      addMixins(to, mixin, read, isEnough, [...chain, file]);
      add(to, mixin);
      return null;
    default:
      return mixin satisfies never;
  }
}

function add(to: Collected, from: Loaded): void {
  addEntries(to.containers, to.mistakes, 'containers', from.value.containers, from);
  addEntries(to.commands, to.mistakes, 'commands', from.value.commands, from);
}

function addEntries<T>(
  to: Map<string, { readonly value: T; readonly from: ReadVaggaFile }>,
  mistakes: Map<string, readonly ConfigProblem[]>,
  kind: 'containers' | 'commands',
  entries: ReadonlyMap<string, Entry<T>>,
  from: Loaded,
): void {
  for (const [name, entry] of entries) {
    // Delete first, so that the main file's entries keep their order.
    to.delete(name);
    mistakes.delete(`${kind}.${name}`);
    if (entry.kind === 'sound') to.set(name, { value: entry.value, from });
    else mistakes.set(`${kind}.${name}`, entry.problems);
  }
}
