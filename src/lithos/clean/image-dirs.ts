import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { isBelow } from '../../config/paths.ts';
import type { CleanSandbox, RunningImages, UsedImages } from './used-images.ts';

export interface SandboxUse extends UsedImages {
  readonly sandbox: CleanSandbox;
}

/** One image-dir with the combined settings of its sandboxes. */
export interface ImageDir {
  /** Symbolic links are resolved so that two paths to one folder count as one. */
  readonly dir: string;
  readonly levels: number;
  readonly autoClean: boolean;
  readonly sandboxes: readonly string[];
  /** The reason for use by image path. The images need not exist. */
  readonly images: ReadonlyMap<string, string>;
  /** Paths to keep along with their ancestors and descendants: images, their link targets and other used folders. */
  readonly kept: ReadonlyMap<string, string>;
  /** If not empty, nothing may be removed here. */
  readonly problems: readonly string[];
}

/** Combines the image-dirs of the sandboxes with the images of running containers. */
export function imageDirsOf(
  uses: readonly SandboxUse[],
  { running, problems }: RunningImages,
  /** Host folders that are not images, each with a description. */
  others: ReadonlyMap<string, string>,
): readonly ImageDir[] {
  const groups = new Map<string, SandboxUse[]>();
  const unresolved = new Map<string, string>();
  for (const use of uses) {
    const real = realPath(use.sandbox.imageDir);
    const dir = real.path ?? use.sandbox.imageDir;
    if (real.problem !== null) unresolved.set(dir, real.problem);
    groups.set(dir, [...(groups.get(dir) ?? []), use]);
  }
  const known = new Set(uses.map(({ sandbox }) => sandbox.name));
  // Each app has an image-dir, so resolving these for each of them would take quadratic time.
  const roots = running.flatMap(({ name, roots }) => roots.map((root) => [root, `container ${name}`] as const));
  const common = withRealPaths([...roots, ...others]);
  const commonPaths = [...common.paths];
  return [...groups].map(([dir, group]) => {
    const names = group.map(({ sandbox }) => sandbox.name);
    // A container whose sandbox is no longer configured may have used any image-dir.
    const concerns = (sandbox: string | null): boolean =>
      sandbox === null || names.includes(sandbox) || !known.has(sandbox);
    const images = new Map<string, string>();
    for (const { sandbox, images: used } of group) {
      for (const [image, reason] of used) images.set(join(dir, image), `${sandbox.name}: ${reason}`);
    }
    for (const { name, sandbox, image } of running) {
      if (image !== null && concerns(sandbox)) images.set(join(dir, image), `container ${name}`);
    }
    const real = withRealPaths([...images]);
    const isInside = ([path]: readonly [string, string]): boolean =>
      path.startsWith(dir) && isBelow(path, dir) && path !== dir;
    const ownUnresolved = unresolved.get(dir);
    return {
      dir,
      levels: group[0]?.sandbox.imageDirLevels ?? 1,
      autoClean: group.every(({ sandbox }) => sandbox.autoClean),
      sandboxes: names,
      images,
      kept: new Map([...[...real.paths].filter(isInside), ...commonPaths.filter(isInside)]),
      problems: [
        ...(ownUnresolved === undefined ? [] : [ownUnresolved]),
        ...(dir === '/' ? ['the root folder cannot be an image-dir'] : []),
        ...conflicts(group),
        ...overlaps(dir, groups.keys()),
        ...group.flatMap(({ sandbox, problems: own }) => own.map((problem) => `sandbox ${sandbox.name}: ${problem}`)),
        ...problems.filter(({ sandbox }) => concerns(sandbox)).map(({ message }) => message),
        ...real.problems,
        ...common.problems,
      ],
    };
  });
}

function conflicts(group: readonly SandboxUse[]): readonly string[] {
  const differ = (key: string, read: (sandbox: CleanSandbox) => number | boolean): readonly string[] => {
    if (new Set(group.map(({ sandbox }) => read(sandbox))).size <= 1) return [];
    const said = group.map(({ sandbox }) => `${sandbox.name}: ${read(sandbox)}`).join(', ');
    return [`sandboxes differ in ${key} (${said}); make them agree`];
  };
  return [
    ...differ('auto-clean', ({ autoClean }) => autoClean),
    ...differ('image-dir-levels', ({ imageDirLevels }) => imageDirLevels),
  ];
}

/** With nested image-dirs, an apparent image of one may contain the images of the other. */
function overlaps(dir: string, dirs: Iterable<string>): readonly string[] {
  return [...dirs]
    .filter((other) => other !== dir && (isBelow(other, dir) || isBelow(dir, other)))
    .map((other) => `overlaps with image-dir ${other}`);
}

function withRealPaths(paths: readonly (readonly [string, string])[]): {
  readonly paths: ReadonlyMap<string, string>;
  readonly problems: readonly string[];
} {
  const all = new Map<string, string>();
  const problems: string[] = [];
  for (const [path, reason] of paths) {
    all.set(path, reason);
    const real = realPath(path);
    if (real.problem !== null) problems.push(`${real.problem}, of ${reason}`);
    // If an image path is a symbolic link, its target is also in use.
    if (real.path !== null && !all.has(real.path)) all.set(real.path, reason);
  }
  return { paths: all, problems };
}

/** Both fields are null if the path does not exist. */
function realPath(path: string): { readonly path: string | null; readonly problem: string | null } {
  try {
    return { path: realpathSync.native(path), problem: null };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return { path: null, problem: null };
    return { path: null, problem: `${path}: cannot be resolved (${code})` };
  }
}

/** Returns the reason to keep a folder of an image-dir, or null if there is none. */
export function reasonToKeep({ kept }: Pick<ImageDir, 'kept'>, path: string): string | null {
  const own = kept.get(path);
  if (own !== undefined) return own;
  for (const [other, reason] of kept) if (isBelow(other, path) || isBelow(path, other)) return reason;
  return null;
}
