// The tar file of a generated root file system.
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sampleServer } from '../../test/support/sample.ts';
import { must } from '../programs.ts';

export interface ImageSize {
  readonly files: number;
  readonly bytes: number;
}

const filesPerFolder = 10;
/** As in a distribution with packages of a language, a few files have half of the bytes. */
const largeEvery = 500;

/** Writes `file`. The root has the sample server, and files with random bytes at a depth of five folders. */
export function writeRootArchive(file: string, { files, bytes }: ImageSize): void {
  const root = `${file}.root`;
  mkdirSync(join(root, 'bin'), { recursive: true });
  cpSync(sampleServer(), join(root, 'bin/server'));
  const meanBytes = bytes / 2 / files;
  for (let index = 0; index < files; index++) {
    const number = Math.floor(index / filesPerFolder);
    const folder = join(root, `usr/lib/group-${number >> 8}/package-${number >> 3}/part-${number}`);
    if (index % filesPerFolder === 0) mkdirSync(folder, { recursive: true });
    const size = index % largeEvery === 0 ? meanBytes * largeEvery : (meanBytes * (index % 101)) / 50;
    writeFileSync(join(folder, `file-${index}.js`), randomBytes(Math.round(size)));
  }
  must(spawnSync('tar', ['-cf', file, '-C', root, '.']), 'tar');
  rmSync(root, { recursive: true });
}
