import { createHash, randomBytes } from 'node:crypto';
import { lstatSync, mkdirSync, readdirSync, readFileSync, readlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Creates a folder below `dir`. A number stands for that many random bytes. All files have the same time. */
export function writeTree(dir: string, files: Readonly<Record<string, string | Buffer | number>>): string {
  const root = join(dir, `tree-${randomBytes(6).toString('hex')}`);
  mkdirSync(root);
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), typeof content === 'number' ? randomBytes(content) : content);
    utimesSync(join(root, path), 1_700_000_000, 1_700_000_000);
  }
  return root;
}

/** Names, modes, times, contents and links, found without the code under test. */
export function describeTree(root: string, below = ''): readonly string[] {
  const placeOf = (path: string) => Buffer.from(root + path, 'latin1');
  return readdirSync(placeOf(below), 'latin1')
    .sort()
    .flatMap((name) => {
      const path = `${below}/${name}`;
      const stats = lstatSync(placeOf(path), { bigint: true });
      if (stats.isSymbolicLink()) return [`${path} -> ${readlinkSync(placeOf(path), 'latin1')}`];
      const facts = `${path} ${stats.mode.toString(8)} ${stats.mtimeMs / 1000n}`;
      return stats.isDirectory()
        ? [facts, ...describeTree(root, path)]
        : [
            `${facts} ${createHash('sha1')
              .update(readFileSync(placeOf(path)))
              .digest('hex')}`,
          ];
    });
}
