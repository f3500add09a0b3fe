// Reads a package that a person has downloaded by hand.
import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isFile } from '../../../base/is-file.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import type { Say } from '../report.ts';
import { matching, verifiedChecksums } from './checksums.ts';

/** Verifies it if the signed checksums are beside it. Throws if they do not confirm it. */
export async function readDownloaded(path: string, key: string, say: Say): Promise<Buffer> {
  const sums = join(dirname(path), 'SHA256SUMS');
  const files = [sums, `${sums}.sig`];
  if (!files.every(isFile)) {
    say(`warning: using ${path}, without a check of its signature. To avoid that, move the file away.`);
    return readFile(path);
  }
  const [text = '', signature = ''] = await Promise.all(files.map((file) => readFile(file, 'utf8')));
  const checksums = verifiedChecksums({ text, signature }, key);
  const expected = 'problem' in checksums ? undefined : checksums.get(basename(path));
  if (expected === undefined) {
    const problem = 'problem' in checksums ? 'has no valid signature by the release key' : 'does not list it';
    throw new Error(`${path} is refused, because ${sums} ${problem}. To download the package, move the file away`);
  }
  const content = matching(path, await readFile(path), expected);
  say(`Using ${path}. It is signed by the key ${fingerprintOf(key)}.`);
  return content;
}
