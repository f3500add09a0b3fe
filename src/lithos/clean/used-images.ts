import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { tryParseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import type { LoadedConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { imageNameProblem, type ProcessConfig } from '../config/process.ts';
import { planValues } from '../instance/state-dirs.ts';
import { imageUse } from '../instance/stored.ts';
import { type HistoryRule, keptVersions, plainImageProblem, readHistory, readText } from './config-log-reader.ts';

/** The image settings of a sandbox config. Paths are absolute. */
export interface CleanSandbox {
  readonly name: string;
  readonly imageDir: string;
  readonly imageDirLevels: number;
  readonly usedImagesList: string | null;
  readonly autoClean: boolean;
}

/** The images of one sandbox that must be kept. */
export interface UsedImages {
  /** The reason for use by image name. */
  readonly images: ReadonlyMap<string, string>;
  /** If not empty, the set of used images is unknown. */
  readonly problems: readonly string[];
}

/** Images from the used-images-list or the config log, in addition to those configured now. */
export interface PastImages extends UsedImages {
  /** Config logs that mention retained images. */
  readonly files: readonly string[];
}

/** A container that has a state dir, whether or not it is running. */
export interface RunningImage {
  /** `SANDBOX/PROCESS.N` */
  readonly name: string;
  readonly sandbox: string;
  /** Null where only the folder is known. */
  readonly image: string | null;
  /** Host folders. There are several if a value in the plan happens to equal the key. */
  readonly roots: readonly string[];
}

export interface RunningImages {
  readonly running: readonly RunningImage[];
  /** A problem with a null `sandbox` affects the images of all sandboxes. */
  readonly problems: readonly { readonly sandbox: string | null; readonly message: string }[];
}

/** Returns the images in a process config, including those of commands and of processes without instances. */
export function imagesOfProcesses(
  processes: LoadedConfig<ReadonlyMap<string, ProcessConfig>>,
  levels: number,
): UsedImages {
  const images = new Map<string, string>();
  const problems: string[] = [];
  for (const [name, { image }] of processes.value) {
    const problem = imageNameProblem(image, levels) ?? plainImageProblem(image);
    if (problem === null) images.set(image, `process ${name}`);
    else problems.push(formatProblem(processes.problemAt(`${name}.image`, problem)));
  }
  return { images, problems };
}

/** Parses a used-images-list: one image name per line. Ignores surrounding blanks and empty lines. */
export function parseUsedImages(text: string, levels: number, file: string): UsedImages {
  const images = new Map<string, string>();
  const problems: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const image = line.trim();
    if (image === '') continue;
    const problem = imageNameProblem(image, levels) ?? plainImageProblem(image);
    if (problem === null) images.set(image, `${file}:${index + 1}`);
    else problems.push(`${file}:${index + 1}: ${problem}`);
  }
  return { images, problems };
}

/** Reads the list of used images if there is one, otherwise the config log. */
export function pastImages(
  sandbox: CleanSandbox,
  configLogDir: string | null,
  rule: HistoryRule,
  nowMs: number,
): PastImages {
  const unknown = (problem: string): PastImages => ({ images: new Map(), problems: [problem], files: [] });
  const { name, usedImagesList } = sandbox;
  if (usedImagesList !== null) {
    const text = readText(usedImagesList);
    if ('problem' in text) return unknown(`used-images-list ${usedImagesList}: cannot be read (${text.problem})`);
    return { ...parseUsedImages(text.text, sandbox.imageDirLevels, usedImagesList), files: [] };
  }
  const reading =
    configLogDir === null
      ? ({ kind: 'none', problem: 'config-log-dir is null' } as const)
      : readHistory(configLogDir, name);
  switch (reading.kind) {
    case 'read': {
      const kept = keptVersions(reading.history, rule, nowMs);
      const images = new Map(kept.map(({ image, file }) => [image, file]));
      return { images, problems: [], files: [...new Set(kept.map(({ file }) => file))] };
    }
    case 'broken':
      return unknown(reading.problem);
    case 'none': {
      // Images that are never cleaned need no history.
      if (!sandbox.autoClean) return { images: new Map(), problems: [], files: [] };
      const how = 'give the sandbox a used-images-list, or let the tree write its config log';
      return unknown(`which images were used is not known: ${reading.problem}, and there is no list; ${how}`);
    }
    default:
      return reading satisfies never;
  }
}

/** Reads the images of containers from state-dir, including those of sandboxes that are no longer configured. */
export function runningImages(stateDir: string): RunningImages {
  const running: RunningImage[] = [];
  const problems: { readonly sandbox: string | null; readonly message: string }[] = [];
  const sandboxes = foldersOf(stateDir);
  if (typeof sandboxes === 'string') return { running, problems: [{ sandbox: null, message: sandboxes }] };
  for (const sandbox of sandboxes) {
    const leaves = foldersOf(join(stateDir, sandbox));
    if (typeof leaves === 'string') {
      problems.push({ sandbox, message: leaves });
      continue;
    }
    for (const leaf of leaves) {
      const found = runningImage(stateDir, sandbox, leaf);
      if ('problem' in found) problems.push({ sandbox, message: found.problem });
      else running.push(found);
    }
  }
  return { running, problems };
}

function runningImage(stateDir: string, sandbox: string, leaf: string): RunningImage | { readonly problem: string } {
  const dir = join(stateDir, sandbox, leaf);
  const plan = readText(join(dir, 'plan'));
  if ('problem' in plan && plan.problem !== 'ENOENT') {
    return { problem: `${join(dir, 'plan')}: cannot be read (${plan.problem})` };
  }
  const words = 'problem' in plan ? [] : plan.text.split('\0');
  const roots = planValues(words, 'root').filter((root) => root.startsWith('/'));
  const name = `${sandbox}/${leaf}`;
  const file = join(dir, 'instance.json');
  const json = readText(file);
  if ('problem' in json) {
    // The file is written last when a container starts, and removed with its folder after the container exits.
    if (json.problem === 'ENOENT') return { name, sandbox, image: null, roots };
    return { problem: `${file}: cannot be read (${json.problem})` };
  }
  const image = parseInstanceImage(json.text);
  return typeof image === 'string' ? { name, sandbox, image, roots } : { problem: `${file}: ${image.problem}` };
}

/** The image in an instance.json. */
export function parseInstanceImage(text: string): string | { readonly problem: string } {
  const value = tryParseJson(text);
  if (value === undefined) return { problem: 'not JSON' };
  const image = tryParse(imageUse, value)?.image;
  if (image === undefined) return { problem: 'has no image' };
  const problem = plainImageProblem(image);
  return problem === null ? image : { problem };
}

/** Returns the names of the subfolders, or an error message. A missing folder counts as empty. */
function foldersOf(dir: string): readonly string[] | string {
  try {
    const entries = readdirSync(dir, { withFileTypes: true });
    return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'ENOENT' ? [] : `${dir}: cannot be read (${code})`;
  }
}
