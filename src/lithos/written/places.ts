// Where the written files of containers lie on the disk: ROOT/SANDBOX/LEAF@kept-ID or ROOT/SANDBOX/LEAF@run-RANDOM.
import { basename, dirname, join } from 'node:path';
import { entriesOf } from '../../base/folder-entries.ts';
import type { ContainerConfig } from '../config/container.ts';
import type { ProcessConfig } from '../config/process.ts';
import type { SandboxConfig } from '../config/sandbox.ts';
import type { DesiredInstance } from '../instance/desired.ts';

const keptMark = '@kept-';

/** Beside the folder of all images, so that they share its disk and its budget. Only apps have one. */
export function writtenRootOf({ imageDir }: Pick<SandboxConfig, 'imageDir'>): string {
  return join(imageDir, '..', '..', 'written');
}

/** A container with `overlay-size` has asked for that much memory. One with a read-only root writes nothing. */
export function writtenPlace(
  root: string,
  name: string,
  { imageMode, overlaySize, readOnlyRoot }: ContainerConfig,
  { keepFiles }: ProcessConfig,
): Pick<DesiredInstance, 'written'> {
  if (!imageMode || overlaySize !== null || readOnlyRoot) return {};
  const stem = join(root, name);
  if (keepFiles === null) return { written: { root, stem } };
  const formers = keepFiles.from.map((each) => formerFolder(root, dirname(name), each));
  return { written: { root, stem, kept: `${stem}${keptMark}${keepFiles.id}`, ...(formers.length > 0 && { formers }) } };
}

/** The kept folder of the first instance of an entry. */
export function formerFolder(
  root: string,
  sandbox: string,
  { process, id }: { readonly process: string; readonly id: string },
): string {
  return join(root, sandbox, `${process}.0${keptMark}${id}`);
}

/** Its time says since when no process config names the kept folder. */
export function unusedMarkOf(folder: string): string {
  return join(folder, 'unused');
}

/** The kept folders of a sandbox, the newest first. */
export function keptFoldersOf(root: string, sandbox: string): readonly string[] {
  const names = entriesOf(join(root, sandbox)).flatMap(({ name }) => (leafOf(name) && isKeptFolder(name) ? name : []));
  const idOf = (name: string): string => name.slice(name.indexOf(keptMark));
  return names.sort((a, b) => idOf(b).localeCompare(idOf(a))).map((name) => join(root, sandbox, name));
}

export function isKeptFolder(folder: string): boolean {
  return folder.includes(keptMark, folder.lastIndexOf('/'));
}

/** Whether the entry has no instances, and the folder has the id of its `keep-files`. */
export function isKeptFor(folder: string, { keepFiles, instances }: ProcessConfig): boolean {
  return instances === 0 && keepFiles !== null && folder.endsWith(`${keptMark}${keepFiles.id}`);
}

/** The container's part of a folder's name. Undefined: the tree has not created it. */
export function leafOf(name: string): string | undefined {
  return /^(.+)@(?:run|kept|was)-\w+$/.exec(name)?.[1];
}

/** It has the files as the container sees them. */
export function upperOf(folder: string): string {
  return join(folder, 'upper');
}

export function unkeptName(folder: string): string {
  return join(dirname(folder), basename(folder).replace(keptMark, '@was-'));
}

/** What the tree decides at a start. */
export interface Choice {
  readonly folder: string;
  readonly isSealed: boolean;
}

export function wordsOf({ folder, isSealed }: Choice): readonly string[] {
  return [isKeptFolder(folder) ? 'kept-dir' : 'written-dir', folder, ...(isSealed ? ['sealed-root'] : [])];
}

function choiceAt(plan: readonly string[]): number {
  return plan.slice(0, plan.indexOf('name')).findIndex((word) => word === 'kept-dir' || word === 'written-dir');
}

/** The plan of a running container, after its folder has become a kept one. */
export function withKeptFolder(plan: readonly string[], folder: string): readonly string[] {
  return plan.toSpliced(choiceAt(plan), 2, ...wordsOf({ folder, isSealed: false }));
}

/** Reads a plan only up to the words of the container's config, whose arguments could look like keys. */
export function choiceIn(plan: readonly string[]): Choice | null {
  const at = choiceAt(plan);
  return at < 0 ? null : { folder: plan[at + 1] ?? '', isSealed: plan[at + 2] === 'sealed-root' };
}
