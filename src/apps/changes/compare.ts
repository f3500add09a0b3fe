import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../../base/group-by.ts';
import { shortened } from '../../base/shortened.ts';
import { containerOf, type ImageReader, programsOf } from '../model/contents.ts';
import type { Program, Release } from '../model/release.ts';
import { compareIndexes } from './files.ts';
import { appChanges, type Configured, listText, namesLine, programChanges } from './settings.ts';

export interface Comparison {
  /** One line for each kind of change. */
  readonly changes: readonly string[];
  /** False: an image was not available, so variables and files may differ too. */
  readonly isComplete: boolean;
  /** A limited token cannot compare the sealed values itself. */
  readonly hasOtherSecrets: boolean;
}

/** The most lines, characters in a line, and files and other names in a list. */
export type Limits = Readonly<Record<'lines' | 'length' | 'files' | 'names', number>>;

export const limits = {
  /** An event of the timeline contains all lines. */
  brief: { lines: 16, length: 240, files: 5, names: 8 },
  full: { lines: 1_000, length: 100_000, files: 100, names: 1_000 },
} as const satisfies Record<string, Limits>;

/** The files of an image say nothing to its user, unless they are few. */
const maxImageFiles = 5;
/** Also those of the other stages, which are in the same image. See `configPathOf`. */
const configPattern = /^\/(?:\.stellwerk\/|config\/[\w-]+\.[0-9a-f]{12}\.yaml$)/;
const notCompared = 'image: changed; its files and variables could not be compared';

/** How `after` differs from `before`. */
export async function compareReleases(
  before: Release,
  after: Release,
  images: ImageReader,
  max: Limits = limits.brief,
): Promise<Comparison> {
  const [old, now] = [programsOf(before), programsOf(after)];
  const configs = new Set([before, after].flatMap(configPathsOf));
  const compared = new Map<string, readonly string[]>();
  const filesOf = async (a: string, b: string, workdir = '/work'): Promise<readonly string[]> => {
    const key = `${a} ${b}`;
    if (!compared.has(key))
      compared.set(key, a === b ? [] : await fileChanges(images, [a, b], { workdir, configs }, max));
    return compared.get(key) ?? [];
  };

  const found: { readonly name: string; readonly line: string }[] = [];
  const names = [...now.keys()].filter((name) => old.has(name));
  for (const name of names) {
    const [a, b] = [old.get(name), now.get(name)] as [Program, Program];
    if (isDeepStrictEqual(a, b)) continue;
    const [was, is] = [await configured(images, a), await configured(images, b)];
    const isKnown = a.image === b.image || (was.container !== null && is.container !== null);
    const files = isKnown ? await filesOf(a.image, b.image, is.container?.workdir) : [notCompared];
    found.push(...[...programChanges(was, is, max.names), ...files].map((line) => ({ name, line })));
  }
  const isOfProgram = names.some(
    (name) => old.get(name)?.image === before.image || now.get(name)?.image === after.image,
  );
  const hasSite = Object.keys(before.static).length > 0 && Object.keys(after.static).length > 0;
  const present = (programs: typeof old) => Object.fromEntries([...programs.keys()].map((name) => [name, true]));
  const lines = [
    ...namesLine('programs', present(old), present(now), max.names),
    ...[...groupBy(found, ({ line }) => line)].map(([line, all]) =>
      all.length === names.length
        ? line
        : line.replace(
            ':',
            () =>
              ` of ${listText(
                all.map(({ name }) => name),
                all.length,
                max.names,
              )}:`,
          ),
    ),
    ...(hasSite && !isOfProgram ? await filesOf(before.image, after.image) : []),
    ...appChanges(before, after, max.names),
  ];
  const rest = lines.length - max.lines;
  return {
    changes: [
      ...lines.slice(0, max.lines).map((line) => shortened(line, max.length)),
      ...(rest > 0 ? [`and ${rest} more`] : []),
    ],
    isComplete: ![...found.map(({ line }) => line), ...lines].includes(notCompared),
    hasOtherSecrets: namesLine('secrets', before.secrets, after.secrets).length > 0,
  };
}

function configPathsOf(release: Release): readonly string[] {
  return [...programsOf(release).values(), ...(release.shell ? [release.shell] : [])].map(({ config }) => config);
}

async function configured(images: ImageReader, program: Program): Promise<Configured> {
  return { program, container: await containerOf(images, program) };
}

interface Search {
  readonly workdir: string;
  /** The paths to leave out. */
  readonly configs: ReadonlySet<string>;
}

/** The files of the project are in /work, or in the working folder if a Dockerfile has copied them. */
async function fileChanges(
  images: ImageReader,
  ids: readonly [string, string],
  { workdir, configs }: Search,
  max: Limits,
): Promise<readonly string[]> {
  const [before, after] = await Promise.all(ids.map((id) => images.index(id)));
  if (!before || !after) return [notCompared];
  const groups = { files: { count: 0, names: [] as string[] }, image: { count: 0, names: [] as string[] } };
  const folders = ['/work/', `${workdir}/`];
  await compareIndexes(before, after, (path, difference) => {
    if (configs.has(path) || configPattern.test(path)) return;
    const folder = folders.find((each) => path.startsWith(each));
    const group = folder === undefined ? groups.image : groups.files;
    if (group.count++ < max.files)
      group.names.push(`${shortened(path.slice(folder?.length), max.length / 4)} ${difference}`);
  });
  const { files, image } = groups;
  const imageText = image.count > maxImageFiles ? `${image.count} files differ` : listText(image.names);
  return [
    ...(files.count > 0 ? [`files: ${listText(files.names, files.count, max.names)}`] : []),
    ...(image.count > 0 ? [`image: ${imageText}`] : []),
  ];
}
