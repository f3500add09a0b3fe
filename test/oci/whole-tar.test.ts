import { execFileSync } from 'node:child_process';
import {
  closeSync,
  ftruncateSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { recordedFolders } from '../../src/oci/folders.ts';
import { applyLayer } from '../../src/oci/layer.ts';
import { unpackTar } from '../../src/vagga/build/tar.ts';
import { unpackZip } from '../../src/vagga/build/zip.ts';

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'whole-tar-'));
  mkdirSync(join(dir, 'from'));
  mkdirSync(join(dir, 'root'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const tar = (...args: string[]): void => void execFileSync('tar', ['-C', join(dir, 'from'), ...args, '.']);
const unpack = (file: string) => unpackTar(join(dir, file), { root: join(dir, 'root'), path: '/', subdir: '' });

/** Letters with holes between them: more pieces than one header has room for. */
function sparseFile(): Buffer {
  const fd = openSync(join(dir, 'from/sparse'), 'w');
  for (let piece = 0; piece < 40; piece++) writeSync(fd, `piece ${piece}`, piece * 65_536);
  ftruncateSync(fd, 41 * 65_536 + 7);
  closeSync(fd);
  writeFileSync(join(dir, 'from/zz-behind'), 'behind it');
  return readFileSync(join(dir, 'from/sparse'));
}

describe('a tar archive', () => {
  it.each([
    ['--format=gnu'],
    ['--format=posix', '--sparse-version=0.0'],
    ['--format=posix', '--sparse-version=0.1'],
    ['--format=posix', '--sparse-version=1.0'],
  ])('has sparse files that are unpacked with their holes as zeros (%s %s)', async (...format) => {
    const content = sparseFile();
    tar('--sparse', ...format.filter((word) => word !== undefined), '-cf', join(dir, 'a.tar'));
    await unpack('a.tar');
    expect(readFileSync(join(dir, 'root/sparse')).equals(content)).toBe(true);
    expect(readFileSync(join(dir, 'root/zz-behind'), 'utf8')).toBe('behind it');

    mkdirSync(join(dir, 'layer'));
    const folders = recordedFolders(join(dir, 'layer'));
    const losses = { owners: 0, devices: 0, attributes: 0 };
    const layer = Readable.from([readFileSync(join(dir, 'a.tar'))], { objectMode: false });
    await applyLayer(layer, { root: join(dir, 'layer'), isRoot: false, losses, folders, count: () => {} });
    expect(readFileSync(join(dir, 'layer/sparse')).equals(content)).toBe(true);
  });

  it.each(['gnu', 'posix'])('has a file with a slash as byte 100 of its name (%s)', async (format) => {
    const folder = 'a'.repeat(97);
    mkdirSync(join(dir, 'from', folder));
    // If this were read as a header, it would have a size.
    const content = '7'.repeat(512);
    writeFileSync(join(dir, 'from', folder, 'file'), content);
    tar(`--format=${format}`, '-cf', join(dir, 'a.tar'));
    await unpack('a.tar');
    expect(readFileSync(join(dir, 'root', folder, 'file'), 'utf8')).toBe(content);
  });

  it('that is empty or ends too early is refused', async () => {
    writeFileSync(join(dir, 'from/a'), 'x'.repeat(5000));
    writeFileSync(join(dir, 'empty.tar'), '');
    await expect(unpack('empty.tar')).rejects.toThrow('empty.tar: empty');
    tar('-cf', join(dir, 'a.tar'));
    for (const [size, why] of [
      [512 * 12, 'it ends too early'],
      [512 * 5, 'it ends within a file'],
      [700, 'it ends'],
    ] as const) {
      truncateSync(join(dir, 'a.tar'), size);
      await expect(unpack('a.tar')).rejects.toThrow(why);
    }
    tar('-czf', join(dir, 'a.tar.gz'));
    truncateSync(join(dir, 'a.tar.gz'), 60);
    await expect(unpack('a.tar.gz')).rejects.toThrow('a.tar.gz: unexpected end of file');
  });

  it('names the damaged field of a layer', async () => {
    writeFileSync(join(dir, 'from/a'), 'x');
    execFileSync('tar', ['-C', join(dir, 'from'), '--format=gnu', '-cf', join(dir, 'a.tar'), 'a']);
    const bytes = readFileSync(join(dir, 'a.tar'));
    bytes.write('zzzzzzz', 108);
    bytes.fill(' ', 148, 156);
    const sum = bytes.subarray(0, 512).reduce((total, byte) => total + byte, 0);
    bytes.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148);
    const folders = recordedFolders(join(dir, 'root'));
    const losses = { owners: 0, devices: 0, attributes: 0 };
    const context = { root: join(dir, 'root'), isRoot: true, losses, folders, count: () => {} };
    await expect(applyLayer(Readable.from([bytes], { objectMode: false }), context)).rejects.toThrow(
      'a: the field of its owner is damaged',
    );
  });
});

describe('a zip archive', () => {
  it('of many entries is unpacked without a warning', async () => {
    for (let index = 0; index < 15; index++) writeFileSync(join(dir, `from/${index}`), String(index));
    execFileSync('python3', ['-m', 'zipfile', '-c', join(dir, 'a.zip'), join(dir, 'from')]);
    const warnings: Error[] = [];
    const note = (warning: Error): void => void warnings.push(warning);
    process.on('warning', note);
    await unpackZip(join(dir, 'a.zip'), { root: join(dir, 'root'), path: '/', subdir: 'from' });
    await new Promise(setImmediate);
    process.off('warning', note);
    expect(warnings).toEqual([]);
    expect(readFileSync(join(dir, 'root/14'), 'utf8')).toBe('14');
  });
});
