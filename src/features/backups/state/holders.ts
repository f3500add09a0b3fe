// A running container keeps the folder with which it was started, whatever has that name later.
import { join } from 'node:path';
import { parseInstance } from '../../../apps/model/names.ts';
import { readDefinition } from '../../../lithos/instance/definition.ts';
import { findKnot, instanceNames, stateDirOf } from '../../../lithos/instance/state-dirs.ts';
import { isBelow } from './manifest.ts';
import { masterOn, realPathOn } from './volumes.ts';

/** The running containers, `SANDBOX/PROCESS.N`, that can write to this path or below it. It needs no tree. */
export function holdersOf(base: string, path: string): readonly string[] {
  const master = masterOn(base);
  if (master === null) return [];
  const stateDir = join(base, master.stateDir);
  const forms = (each: string): readonly string[] => [each, realPathOn(base, each)];
  const overlaps = (held: string): boolean =>
    forms(held).some((a) => forms(path).some((b) => isBelow(a, b) || isBelow(b, a)));
  return instanceNames(stateDir).filter((name) => findKnot(stateDir, name)?.holds?.some(overlaps));
}

/** The command that stops a container of an app. Null for a job, `prepare` and `stellwerk run`, which end by themselves. */
export function stopCommand(base: string, app: string, container: string): string | null {
  const stateDir = join(base, masterOn(base)?.stateDir ?? '');
  if (readDefinition(stateDirOf(stateDir, container), container)?.jobRecord !== undefined) return null;
  const process = parseInstance(/\/(.+)\.\d+$/.exec(container)?.[1] ?? '')?.process ?? 'PROCESS';
  return `stellwerk scale ${app} ${process}=0`;
}
