// The operation of `stellwerk db load`. It begins when the database has received all of the dump, or the URL of its origin.

import { randomUUID } from 'node:crypto';
import { scriptExits, type Verb } from '../../apps/databases/scripts.ts';
import { partTitle, type Selected, selectIn } from '../../apps/databases/select.ts';
import { operate } from '../../apps/deployment/cluster/volumes.ts';
import { appNamePattern } from '../../apps/model/names.ts';
import { checked, oneOf, optional, text } from '../../base/checks.ts';
import { clockOf } from '../../client/clock.ts';
import { exits, PartlyDone } from '../../client/exits.ts';
import { poll } from '../../client/poll.ts';
import type { OperationContext, OperationKind } from '../operations/kind.ts';
import { ask, serverOf, ToolFailure } from './server.ts';

export interface Load {
  readonly app: string;
  readonly name: string;
  /** The value of --database. */
  readonly database?: string | undefined;
  /** That of the verb `stage`. */
  readonly token: string;
  /** Only for messages. */
  readonly file: string;
  readonly takesSnapshot: boolean;
}

export type LoadCheckpoint =
  | { readonly step: 'load' | 'snapshot' }
  | { readonly step: 'replace'; readonly undo: string | null }
  | { readonly step: 'discard'; readonly reason: string };

type Loading = Load & OperationContext<LoadCheckpoint>;

/** For the agent of the database's host to restart. */
const absenceMs = 120_000;
const retryMs = 1000;
const maxNotes = 30;

export const load: OperationKind<Load, LoadCheckpoint> = {
  name: 'db-load',
  read: (given) =>
    checked<Load>(given, {
      app: text(appNamePattern),
      name: text(/^[\w-]+$/),
      database: optional(text(/^[^\0]*$/)),
      token: text(/^[0-9a-f]{16}$/),
      file: text(/./s),
      takesSnapshot: oneOf(true, false),
    }),
  subject: ({ app }) => ({ app }),
  title: ({ app, name }) => `db load ${app}/${name}`,
  async run(context, input) {
    const [work, { saved }] = [{ ...input, ...context }, context];
    if (saved?.step === 'discard') return discard(work, saved.reason);
    const selected = await selectIn(work.cluster, work.app, work.name);
    if (saved?.step === 'replace') return replace(work, selected, saved.undo);
    const undo = await prepare(work, selected).catch(({ message }: Error) =>
      discard(work, work.signal.aborted ? 'interrupted' : message),
    );
    return replace(work, selected, undo);
  },
};

function titleOf({ app, name, database }: Load): string {
  return partTitle({ title: `${app}/${name}` }, database);
}

function sourceOf({ file }: Load): string {
  return file === '-' ? 'the input' : file;
}

export function notLoaded(input: Load, reason: string): Error {
  return new Error(`${sourceOf(input)} was not loaded: ${reason}\nThe data of ${titleOf(input)} is unchanged.`);
}

export function needsMigration({ engine, release }: Selected, database: string | undefined): boolean {
  return engine.family !== 'redis' && database === undefined && release.prepare !== undefined;
}

const unmigrated =
  'prepare has not run on this data, and a deployment without changes does not run it. If the dump has an older schema, run the migration now.';

export const leftoverText = 'a later load deletes what this one has left beside the data';

/** The work of these verbs outlasts a connection, so it asks again until the script itself answers. */
async function answerTo(work: Loading, verb: Verb, signal?: AbortSignal): Promise<string> {
  const { cluster, exec, app, name, database, token } = work;
  const attempt = (): Promise<string | Error> =>
    selectIn(cluster, app, name)
      .then((selected) => ask({ ...serverOf(exec, selected, database), ...(signal && { signal }) }, verb, [token]))
      .catch((error: Error) => error);
  const isFinal = (result: string | Error): boolean =>
    typeof result === 'string' || (result instanceof ToolFailure && result.code !== null) || signal?.aborted === true;
  const first = await attempt();
  const result = isFinal(first) ? first : await poll(clockOf(cluster), absenceMs, attempt, isFinal, retryMs);
  if (typeof result !== 'string') throw result;
  return result;
}

/** Returns the command that undoes the load. */
async function prepare(work: Loading, selected: Selected): Promise<string | null> {
  await work.step('load', { step: 'load' });
  work.progress({ text: `Loading ${titleOf(work)}` });
  await answerTo(work, 'staged', work.signal).finally(() => work.progress(null));
  const undo = work.takesSnapshot ? await takeSnapshot(work, selected) : null;
  work.signal.throwIfAborted();
  return undo;
}

async function takeSnapshot(work: Loading, { app, name, view, process }: Selected): Promise<string> {
  await work.step('snapshot', { step: 'snapshot' });
  const host = view.processes.find((each) => each.name === name)?.volumes[0]?.host ?? '';
  const { snapshots = [] } = await operate(work.cluster, [app, process.volumes.join(), 'snapshot'], {
    host,
    label: randomUUID(),
  });
  const volumes = process.volumes.map((each) => `${app}/${each}`);
  return `stellwerk volumes restore ${volumes.join(' ')} --at ${snapshots.map(({ id }) => id).join()}`;
}

async function replace(work: Loading, selected: Selected, undo: string | null): Promise<number> {
  const { app, name, file } = work;
  await work.step('replace', { step: 'replace', undo });
  const undoLines = undo === null ? [] : [`To return to the former data within a week:  ${undo}`];
  const said = await answerTo(work, 'commit').catch((error: Error) => {
    if (error instanceof ToolFailure && error.code === scriptExits.failed) return discard(work, error.message);
    const unknown = `${titleOf(work)} may have its former data, the new data, or a part of it. Repeat the load.`;
    throw new PartlyDone([error.message, unknown, ...undoLines].join('\n'));
  });
  if (work.signal.aborted) work.warn('note: The replacement had begun, so the load could not be cancelled.');
  const notes = [
    ...(said.match(/.+/g) ?? []).slice(0, maxNotes),
    ...(needsMigration(selected, work.database) ? [unmigrated] : []),
  ];
  const closed = `Its connections were closed. If a program does not connect again:  stellwerk restart ${app}/PROCESS`;
  work.print(
    { app, name, file, undo, notes },
    `${titleOf(work)} has the data of ${sourceOf(work)}.`,
    ...(selected.engine.family === 'redis' ? [] : ['The GRANT statements of a dump are not applied.', closed]),
    ...notes,
    ...undoLines,
  );
  return exits.fine;
}

async function discard(work: Loading, reason: string): Promise<never> {
  await work.step('discard', { step: 'discard', reason });
  await answerTo(work, 'discard').catch(() => work.warn(`warning: ${leftoverText}`));
  throw notLoaded(work, reason);
}
