// The upload of `stellwerk db load`.
import { Readable, type Transform } from 'node:stream';
import * as zlib from 'node:zlib';
import { decompressed, peeked } from '../../../oci/compression.ts';
import { adapted } from '../dumps/adapt.ts';
import { formatOf, headBytes } from '../dumps/format.ts';
import type { Origin } from '../origin.ts';
import { ask, hasZstd, type Server, through } from './server.ts';

const { ZSTD_c_compressionLevel: level, ZSTD_c_checksumFlag: checksum } = zlib.constants;
const zstdOptions = { params: { [level]: 1, [checksum]: 1 }, chunkSize: 64 * 1024 };

/** The name of a PACKER that both ends have, and its compressor. */
async function packerFor(server: Server, isCompressed: boolean): Promise<readonly [string, Transform]> {
  if (await hasZstd(server)) return ['zstd', zlib.createZstdCompress(zstdOptions)];
  return ['gzip', zlib.createGzip({ level: isCompressed ? 0 : 1 })];
}

/** Returns when the server reads no more of the dump. The verb `staged` has the result. */
export async function stage(
  server: Server,
  token: string,
  input: AsyncIterable<Buffer>,
  limitBytes = 0,
): Promise<void> {
  const { family } = server.engine;
  try {
    const [head, whole] = await peeked(await decompressed(input), headBytes);
    const format = formatOf(server.engine, head);
    const dump = format === 'plain' && family !== 'redis' ? adapted(family, whole) : whole;
    const [packer, compressor] = await packerFor(server, format === 'custom');
    await ask(server, 'hold', [token]);
    await ask(server, 'stage', [token, format, `${Math.floor(limitBytes / 1024)}`, packer], through(dump, compressor));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw `${code}`.startsWith('Z_') ? new Error(`its compression is truncated or damaged (${message})`) : error;
  }
}

/** Returns when the server has begun to copy the other one. */
export async function fetchFrom(server: Server, token: string, { lines }: Origin, limitBytes = 0): Promise<void> {
  await ask(server, 'hold', [token]);
  await ask(
    server,
    'fetch',
    [token, 'custom', `${Math.floor(limitBytes / 1024)}`],
    Readable.from([Buffer.from(lines)]),
  );
}
