import type { ConfigProblem } from '../../config/problem.ts';
import { suggestion } from '../../config/suggest.ts';
import type { Command } from './command.ts';
import type { Container } from './container.ts';
import { problemIn, type ReadVaggaFile } from './file.ts';
import type { Step } from './steps.ts';

interface Placed<T> {
  readonly value: T;
  readonly from: ReadVaggaFile;
}

/** The container that a step depends on, if any. */
export function containerOfStep(step: Step): string | null {
  switch (step.tag) {
    case 'Container':
      return step.value;
    case 'Build':
      return step.value.container;
    case 'SubConfig':
      return step.value.source.tag === 'Container' ? step.value.source.value : null;
    default:
      return null;
  }
}

interface Entries {
  readonly containers: ReadonlyMap<string, Placed<Container>>;
  readonly commands: ReadonlyMap<string, Placed<Command>>;
  readonly mistakes: ReadonlyMap<string, unknown>;
}

export interface ReferenceProblem {
  /** The unusable entry: `containers.NAME` or `commands.NAME`. */
  readonly entry: string;
  readonly isCircle: boolean;
  readonly problem: ConfigProblem;
}

/** Finds references to missing containers, and circular references. */
export function referenceProblems({ containers, commands, mistakes }: Entries): readonly ReferenceProblem[] {
  const known = [...containers.keys()];
  const problems: ReferenceProblem[] = [];
  const check = (entry: string, from: ReadVaggaFile, key: string, name: string): void => {
    // Errors in an existing container are reported when it is used.
    if (containers.has(name) || mistakes.has(`containers.${name}`)) return;
    const message = `there is no container ${JSON.stringify(name)}${suggestion(name, known)}`;
    problems.push({ entry, isCircle: false, problem: problemIn(from, key, message) });
  };
  for (const [name, { value, from }] of containers) {
    const entry = `containers.${name}`;
    for (const [index, step] of value.setup.entries()) {
      const wanted = containerOfStep(step);
      if (wanted !== null) check(entry, from, `${entry}.setup[${index}]`, wanted);
    }
    for (const [target, volume] of value.volumes) {
      const wanted = containerOfVolume(volume);
      if (wanted !== null) check(entry, from, `${entry}.volumes.${target}`, wanted);
    }
  }
  for (const [name, { value, from }] of commands) {
    const entry = `commands.${name}`;
    const runs: readonly (readonly [string, Runs])[] =
      value.tag === 'Supervise'
        ? [...value.value.children].map(([child, { value: run }]) => [`${entry}.children.${child}`, run] as const)
        : value.tag === 'Command'
          ? [[entry, value.value]]
          : [];
    for (const [key, run] of runs) {
      check(entry, from, `${key}.container`, run.container);
      for (const [target, volume] of run.volumes) {
        const wanted = containerOfVolume(volume);
        if (wanted !== null) check(entry, from, `${key}.volumes.${target}`, wanted);
      }
    }
  }
  return [...problems, ...circles(containers)];
}

type Runs =
  | Extract<Command, { tag: 'Command' }>['value']
  | { readonly container: string; readonly volumes: Container['volumes'] };

export function containerOfVolume(
  volume: Container['volumes'] extends ReadonlyMap<string, infer V> ? V : never,
): string | null {
  if (volume.tag === 'Container') return volume.value;
  return volume.tag === 'Snapshot' ? volume.value.container : null;
}

/** The containers that a command runs in. */
export function containersOfCommand(command: Command): readonly string[] {
  switch (command.tag) {
    case 'Command':
      return [command.value.container];
    case 'Supervise':
      return [...command.value.children.values()].map(({ value }) => value.container);
    case 'CapsuleCommand':
      return [];
    default:
      return command satisfies never;
  }
}

/** The containers that volumes are taken from. */
export function containersOfVolumes(volumes: Iterable<Parameters<typeof containerOfVolume>[0]>): readonly string[] {
  return [...volumes].flatMap((volume) => containerOfVolume(volume) ?? []);
}

/** Finds the containers that depend on themselves, directly or indirectly. */
function circles(containers: ReadonlyMap<string, Placed<Container>>): readonly ReferenceProblem[] {
  const basesOf = (name: string): readonly string[] =>
    containers.get(name)?.value.setup.flatMap((step) => containerOfStep(step) ?? []) ?? [];
  return [...containers].flatMap(([name, { from }]) => {
    const seen = new Set<string>();
    const todo = [...basesOf(name)];
    for (let base = todo.pop(); base !== undefined; base = todo.pop()) {
      if (seen.has(base)) continue;
      seen.add(base);
      todo.push(...basesOf(base));
    }
    if (!seen.has(name)) return [];
    const entry = `containers.${name}`;
    const message = `Container ${JSON.stringify(name)} has cyclic dependency`;
    return [{ entry, isCircle: true, problem: problemIn(from, entry, message) }];
  });
}
