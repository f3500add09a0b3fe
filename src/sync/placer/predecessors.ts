import { dirname, extname } from 'node:path/posix';
import type { FileEntry } from '../image/index-text.ts';

/** For a smaller file, the additional round trips take longer than its transfer. */
export const minSimilarBytes = 64 * 1024;
const maxSizeRatio = 4;
/** Limits the comparisons for an image with very many large files. */
const maxRenamed = 1_000;

export interface Predecessors {
  /** Files of the earlier image, the most promising first. */
  readonly files: readonly FileEntry[];
  /** The changed files that may have parts of them. */
  readonly similar: readonly FileEntry[];
  /** Those of them for which older images need not be searched. */
  readonly settled: ReadonlySet<FileEntry>;
}

/**
 * Guesses from which files of an earlier image the `changed` ones have developed: the file with the same path, or else
 * vanished files of the same type and a similar size. Bundlers put a hash of the content into the name.
 */
export function predecessorsOf(
  changed: readonly FileEntry[],
  earlier: readonly FileEntry[],
  newPaths: ReadonlySet<string>,
): Predecessors {
  const byPath = new Map(earlier.map((file) => [file.path, file]));
  const similar = changed.filter(({ path }) => byPath.has(path));
  const files = new Set(similar.map(({ path }) => byPath.get(path)!));
  const settled = new Set(similar);
  const vanished = earlier.filter(({ path }) => !newPaths.has(path)).slice(0, maxRenamed);
  const types = vanished.map(({ path }) => typeOf(path));
  for (const file of changed.filter((each) => !settled.has(each)).slice(0, maxRenamed)) {
    const type = typeOf(file.path);
    const alike = vanished.filter(
      ({ size }, index) => types[index] === type && Math.max(size / file.size, file.size / size) <= maxSizeRatio,
    );
    for (const each of alike) files.add(each);
    if (alike.length > 0) similar.push(file);
    if (alike.some(({ path }) => dirname(path) === dirname(file.path))) settled.add(file);
  }
  return { files: [...files], similar, settled };
}

/** The end of `libssl.so.3` or `tool-1.4` is a version. */
function typeOf(path: string): string {
  return extname(path.replace(/[\d.]+$/, ''));
}
