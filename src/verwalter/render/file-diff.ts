import { isUtf8 } from 'node:buffer';
import { createTwoFilesPatch } from 'diff';

/** Larger files get no diff, and a longer diff is truncated. */
const maxTextBytes = 256 * 1024;
const maxDiffBytes = 64 * 1024;
/** Two texts that have nothing in common take long to compare. */
const longestMs = 500;

/** Describes a file change like diff -u. Reports only the sizes for binary or very large files. */
export function fileDiff(path: string, old: Buffer | null, bytes: Buffer): string {
  const sizes = `${path}: ${old === null ? 'new' : `${old.length} bytes before`}, ${bytes.length} bytes now`;
  const before = old ?? Buffer.alloc(0);
  if (![before, bytes].every((text) => text.length <= maxTextBytes && isUtf8(text) && !text.includes(0))) return sizes;
  const patch = createTwoFilesPatch(path, path, before.toString(), bytes.toString(), '', '', { timeout: longestMs });
  if (patch === undefined) return sizes;
  const body = patch.slice(patch.indexOf('\n--- ') + 1);
  return body.length <= maxDiffBytes ? body.trimEnd() : `${body.slice(0, maxDiffBytes)}\n… (${sizes})`;
}
