// Starts a database on the files of a backup, in a container that has no volume and that no program can reach.
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGzip } from 'node:zlib';
import type { ActionAnswer, AppAction } from '../../apps/model/api.ts';
import type { StorageOptions } from '../../apps/storage/context.ts';
import { formatDuration } from '../../base/durations.ts';
import { errorText } from '../../base/error-text.ts';
import { retry } from '../../base/retry.ts';
import type { DatabaseTrial, TrialResult } from '../../features/backups/database-trial.ts';
import { countsIn, countsText } from '../../features/databases/counts.ts';
import { type Database, portOf } from '../../features/databases/of-release.ts';
import { scriptCall, scriptExits } from '../../features/databases/scripts.ts';
import { NotStarted, programOver, type RemoteProgram } from '../exec/program.ts';
import { type ExecSink, hostSession, remoteSession } from '../exec/session.ts';
import type { HostTree } from '../tree.ts';

type Options = Pick<StorageOptions, 'verwalter' | 'cluster' | 'keys' | 'connector'> & { readonly tree: HostTree };

interface Place {
  readonly container: string;
  readonly host: string;
}

const sender = { principal: 'test restore', address: 'local' };
const [startMs, pauseMs, renewMs] = [120_000, 500, 30_000];
/** No backup of this host is made meanwhile. */
const longestMs = 2 * 3_600_000;

export function databaseTrial(options: Options): DatabaseTrial {
  return async (database, { tar, bytes }, signal) => {
    const { app, name } = database;
    try {
      const place = await repeated(signal, () => act(options, app, { action: 'run-bare', process: name }));
      const lease = (action: 'keep-run' | 'end-run') =>
        act(options, app, { action, container: place.container }).catch(() => {});
      const renewal = setInterval(lease, renewMs, 'keep-run');
      try {
        await repeated(signal, () =>
          start(options, place, ['sh', '-c', ':']).ended.catch(async (error: Error) => {
            // The scheduler refuses this if it has ended the run, for example for a new password.
            await act(options, app, { action: 'keep-run', container: place.container });
            throw error;
          }),
        );
        return await tried(
          options,
          database,
          place,
          { tar, bytes },
          AbortSignal.any([signal, AbortSignal.timeout(longestMs)]),
        );
      } finally {
        clearInterval(renewal);
        if (!signal.aborted) await lease('end-run');
      }
    } catch (error) {
      signal.throwIfAborted();
      return { outcome: 'skipped', text: errorText(error), isPassing: true };
    }
  };
}

async function tried(
  options: Options,
  database: Database,
  place: Place,
  { tar, bytes }: Parameters<DatabaseTrial>[1],
  signal: AbortSignal,
): Promise<TrialResult> {
  const { engine } = database;
  const program = start(
    options,
    place,
    scriptCall({ engine, port: portOf(database) }, 'trial', [
      `${Math.ceil(bytes / 1024)}`,
      ...(database.facts.args ?? []),
    ]),
  );
  signal.addEventListener('abort', program.close);
  try {
    const [output, { code, errors }] = await Promise.all([
      text(program.output),
      program.ended,
      program.feed(pipeline(tar, createGzip({ level: 1 }), () => {})),
    ]);
    if (code === 0) return { outcome: 'started', text: countsText(engine, countsIn(output)) };
    const said = errors.trim().split('\n').slice(-3).join(' ');
    const isPassing = code !== scriptExits.unable;
    return {
      outcome: code === scriptExits.failed ? 'failed' : 'skipped',
      text: said || `its container on ${place.host} was ended`,
      isPassing,
    };
  } catch (error) {
    if ((signal.reason as Error | undefined)?.name !== 'TimeoutError') throw error;
    return { outcome: 'skipped', text: `it has not finished within ${formatDuration(longestMs)}` };
  } finally {
    signal.removeEventListener('abort', program.close);
    program.close();
  }
}

/** Repeats it while the scheduler asks for that, or while the container has not started. */
function repeated<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  return retry(attempt, {
    when: (error) => error instanceof NotStarted,
    withinMs: startMs,
    pause: pauseMs,
    clock: { nowMs: () => performance.now(), sleep: (ms) => sleep(ms, undefined, { signal }) },
  });
}

async function act({ verwalter }: Options, app: string, action: AppAction): Promise<Place> {
  const value = { button: { role: app, ...action } };
  const reply = await verwalter.act({ value, wait: true, deadlineMs: renewMs, sender, idempotencyKey: null });
  const answer = ('leader' in reply || reply.status !== 200 ? null : reply.value) as ActionAnswer | null;
  if (answer === null) throw new Error('the scheduler has not answered');
  if ('error' in answer) throw new (answer.retry ? NotStarted : Error)(answer.error);
  return { container: answer.container ?? '', host: answer.host ?? '' };
}

function start(
  { cluster, tree, keys, connector }: Options,
  { container, host }: Place,
  argv: readonly string[],
): RemoteProgram {
  const members = cluster.members();
  const addr = members.find(({ hostname }) => hostname === host)?.addr ?? '';
  return programOver(({ opened, received, lost }) => {
    const request = { name: container, ...sender, isBulk: true };
    const sink: ExecSink = { post: received, close: (_code, reason) => lost(new Error(reason)) };
    const session =
      host === cluster.self.hostname
        ? hostSession(tree, request, sink)
        : remoteSession({ addr, host, keys, connector }, request, sink);
    queueMicrotask(opened);
    return { send: session.receive, close: session.leave };
  }, argv);
}
