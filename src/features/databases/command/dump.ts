// `stellwerk db dump`.
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { formatBytes } from '../../../base/quantities.ts';
import { createWhole } from '../../../cli/apps/create-whole.ts';
import type { RemoteOptions } from '../../../cli/remote/options.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { decompressed, peeked } from '../../../oci/compression.ts';
import { isZstd } from '../../../oci/zstd-magic.ts';
import { partTitle } from '../agent/select.ts';
import { outputOf, through } from '../agent/server.ts';
import { formatFor } from '../dumps/format.ts';
import type { DatabaseOption } from './inspect.ts';
import { Meter } from './meter.ts';
import { requireSeparable, select, serverIn } from './select.ts';

async function* repacked(packed: AsyncIterable<Buffer>, wantsGzip: boolean): AsyncGenerator<Buffer> {
  const [head, whole] = await peeked(packed, 4);
  if (!wantsGzip) yield* await decompressed(whole);
  else yield* isZstd(head) ? through(await decompressed(whole), createGzip({ level: 1, chunkSize: 2 ** 18 })) : whole;
}

export async function dump(
  session: Session,
  [word, file]: readonly [string | undefined, string],
  { database, json }: RemoteOptions & DatabaseOption,
): Promise<number> {
  if (file === '-' && (json || process.stdout.isTTY))
    throw new UsageError(
      json ? 'with --json, name a file for the data' : 'name a file, such as db.sql.gz, or redirect the output',
    );
  if (/\.(?:zst|xz|bz2|zip)$/.test(file))
    throw new UsageError(`${file}: only .gz is compressed; for another format, use a pipe`);
  const selected = await select(session, word);
  requireSeparable(selected, database);
  const { app, name, engine } = selected;
  const title = partTitle(selected, database);
  const server = serverIn(session.cluster, selected, database);
  const format = formatFor(engine, file);
  const meter = new Meter(`Dumping ${title}`);
  const write = async (output: Writable): Promise<void> => {
    const content = repacked(outputOf(server, 'quick_dump', [format]), file.endsWith('.gz'));
    await pipeline(meter.count(content), output).catch((error: Error) => {
      throw new Error(
        `the dump of ${title} has failed${file === '-' ? ', so the output is incomplete' : ''}: ${error.message}`,
      );
    });
  };
  try {
    if (file === '-') await write(process.stdout);
    else
      await createWhole(file, async (folder) => {
        const made = join(folder, 'dump');
        return [made, await write(createWriteStream(made, { mode: 0o600, flush: true }))];
      });
  } finally {
    meter.end();
  }
  const { bytes } = meter;
  if (file !== '-')
    session.print({ app, name, file, format, bytes }, `${file} has the dump of ${title}: ${formatBytes(bytes)}.`);
  return exits.fine;
}
