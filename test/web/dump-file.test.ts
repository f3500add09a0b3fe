import { zstdCompressSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { formatOfFile } from '../../web/src/databases/dump-file.ts';

const frame = zstdCompressSync('SELECT 1;');
const skippable = Buffer.from([0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0]);

it.each([
  ['zstd', [frame]],
  ['pzstd', [skippable, frame]],
])('says that the browser cannot unpack a dump of %s', async (_program, parts) => {
  await expect(formatOfFile({ family: 'postgres' } as never, new Blob(parts))).rejects.toThrow('cannot unpack zstd');
});
