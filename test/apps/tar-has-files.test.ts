import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { requireFiles } from '../../src/apps/storage/tar/has-files.ts';
import { folder, useProjectFolder } from './project/project-folder.ts';

useProjectFolder();

describe.each(['gnu', 'posix'])('an archive in the format %s', (format) => {
  const deep = join('top', 'long'.repeat(40));
  const tar = (path: string): Buffer => spawnSync('tar', ['-c', `--format=${format}`, path], { cwd: folder }).stdout;
  function checked(bytes: Buffer): Promise<Buffer> {
    const chunks = Array.from({ length: Math.ceil(bytes.length / 300) }, (_, at) =>
      bytes.subarray(at * 300, at * 300 + 300),
    );
    return buffer(requireFiles(Readable.from(chunks), new Error('no files')));
  }

  it('is refused if its path was mistyped, or has only folders', async () => {
    mkdirSync(join(folder, deep), { recursive: true });
    await expect(checked(tar('mistyped'))).rejects.toThrow('no files');
    await expect(checked(tar('top'))).rejects.toThrow('no files');
  });

  it('passes unchanged if a file follows the folders', async () => {
    mkdirSync(join(folder, deep), { recursive: true });
    writeFileSync(join(folder, deep, 'file'), '');
    const bytes = tar('top');
    expect((await checked(bytes)).equals(bytes)).toBe(true);
  });
});
