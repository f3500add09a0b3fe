// `stellwerk db load`. The dump fills a second database, which replaces the present one only when it is whole.
import { randomBytes, randomUUID } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { createGzip } from 'node:zlib';
import { adapted } from '../../../apps/databases/dumps/adapt.ts';
import { formatOf, headBytes } from '../../../apps/databases/dumps/format.ts';
import { operate, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { decompressed, peeked } from '../../../oci/compression.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import { sayOnInterrupt } from '../../remote/interrupt.ts';
import type { Session } from '../../remote/session.ts';
import { warn } from '../volume/requests.ts';
import type { DatabaseOption } from './inspect.ts';
import { partTitle, requireSeparable, type Selected, select } from './select.ts';
import { ask, type Server, serverOf, ToolFailure } from './server.ts';
import { Meter, through } from './streams.ts';

export async function load(
  session: Session,
  [word, file]: readonly [string | undefined, string],
  { database, yes }: DatabaseOption & { readonly yes: boolean },
): Promise<number> {
  if (file === '-' && process.stdin.isTTY) throw new UsageError('name a file, or redirect the input');
  const selected = await select(session, word);
  requireSeparable(selected, database);
  const { app, name } = selected;
  const title = partTitle(selected, database);
  const server = serverOf(session.cluster, selected, database);
  const [input, totalBytes] = await opened(file);
  const obstacle = await obstacleOf(session, selected);
  if (obstacle !== null) warn(`the load cannot be undone, because ${obstacle}`);
  if (!yes && file !== '-' && canAsk()) await confirm(`Replace all data of ${title} with ${file}?`);

  const token = randomBytes(8).toString('hex');
  const refuse = async ({ message }: Error): Promise<never> => {
    await ask(server, 'discard', [token]).catch(() =>
      warn('a later load deletes what this one has left beside the data'),
    );
    throw new Error(
      `${file === '-' ? 'the input' : file} was not loaded: ${message}\nThe data of ${title} is unchanged.`,
    );
  };
  sayOnInterrupt(`The data of ${title} is unchanged. A later load deletes what this one has left beside it.`);
  const meter = new Meter(`Loading ${title}`, totalBytes);
  await stage(server, token, meter.count(input))
    .finally(() => {
      meter.end();
      input.destroy();
    })
    .catch(refuse);
  const undo = obstacle === null ? await undoCommand(session, selected).catch(refuse) : null;
  const undoLines = undo === null ? [] : [`To return to the former data within a week:  ${undo}`];
  const unknown = [`${title} may have its former data, the new data, or a part of it. Repeat the load.`, ...undoLines];
  sayOnInterrupt(unknown.join('\n'));
  await ask(server, 'commit', [token]).catch((error: Error) => {
    if (error instanceof ToolFailure && error.code === 1) return refuse(error);
    throw new PartlyDone([error.message, ...unknown].join('\n'));
  });
  const closed = `Its connections were closed. If a program does not connect again:  stellwerk restart ${app}/PROCESS`;
  session.print(
    { app, name, file, undo },
    `${title} has the data of ${file === '-' ? 'the input' : file}.`,
    ...(selected.engine.family === 'redis' ? [] : ['The GRANT statements of a dump are not applied.', closed]),
    ...undoLines,
  );
  return exits.fine;
}

async function opened(file: string): Promise<readonly [Readable, bytes?: number]> {
  if (file === '-') return [process.stdin];
  const handle = await open(file).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(code === 'ENOENT' ? `there is no file ${file}` : `${file} cannot be read (${code})`);
  });
  const stats = await handle.stat();
  if (!stats.isDirectory()) return [handle.createReadStream(), stats.size];
  await handle.close();
  throw new UsageError(
    `${file} is a folder. For the directory format of PostgreSQL, pass the output of:  pg_restore -f - ${file}`,
  );
}

async function stage(server: Server, token: string, input: AsyncIterable<Buffer>): Promise<void> {
  const { family } = server.engine;
  try {
    const [head, whole] = await peeked(await decompressed(input), headBytes);
    const format = formatOf(server.engine, head);
    const dump = format === 'plain' && family !== 'redis' ? adapted(family, whole) : whole;
    await ask(server, 'stage', [token, format], through(dump, createGzip({ level: format === 'custom' ? 0 : 1 })));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw `${code}`.startsWith('Z_') ? new Error(`its compression is truncated or damaged (${message})`) : error;
  }
}

/** Why there will be no snapshot. Null: there will be one. */
async function obstacleOf({ cluster }: Session, { app, process }: Selected): Promise<string | null> {
  const { volumes } = await volumesOn(cluster, app);
  const found = volumes.find(({ name, obstacle }) => process.volumes.includes(name) && obstacle !== null);
  return found === undefined ? null : `${app}/${found.name} gets no snapshots: ${found.obstacle}`;
}

/** Takes a snapshot, and returns the command that restores it. */
async function undoCommand({ cluster }: Session, { app, name, view, process }: Selected): Promise<string> {
  const host = view.processes.find((each) => each.name === name)?.volumes[0]?.host ?? '';
  const { snapshots = [] } = await operate(cluster, [app, process.volumes.join(), 'snapshot'], {
    host,
    label: randomUUID(),
  });
  const volumes = process.volumes.map((each) => `${app}/${each}`);
  return `stellwerk volumes restore ${volumes.join(' ')} --at ${snapshots.map(({ id }) => id).join()}`;
}
