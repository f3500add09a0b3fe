// Performs the tasks of this host, one at a time, and shares their results.
import { dirname } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { type Backup, stateSubject, viewOf } from '../catalog.ts';
import { type BackupContext, inRepository, isRecovering, lacksRoom, patienceMs, resticOptions } from '../context.ts';
import { baseOf } from '../log/parts.ts';
import type { Success } from '../model/api.ts';
import { isTaskOf, planTasks, runOf, type Task } from '../plan.ts';
import { changeOf, type Result, readShared, resultRecords } from '../records.ts';
import { repositoryId } from '../repository.ts';
import { ResticError } from '../restic.ts';
import { saveState, type Writer } from '../save-state.ts';
import { Sources } from '../sources.ts';
import { MustWait } from '../stops.ts';
import { saveVolume } from '../volumes.ts';
import { type Comparisons, catchUp, numberBackup } from './comparison.ts';
import { pruneBackups, triedDatabases, verifyBackups } from './upkeep.ts';

/** Leaders, holders and releases change without notice. Looking costs no traffic. */
const lookMs = 2_000;
const maxFailureLetters = 1_000;

/** Does the next task that is due. Returns the pause until the next call, or null while backups are off. */
export async function runNext(context: BackupContext, comparisons: Comparisons): Promise<number | null> {
  const { records, peers } = context;
  const plan = () => planTasks(readShared(records), context.state(), Date.now(), () => !lacksRoom(context));
  if (plan().length === 0) return null;
  // A cluster that is being recovered is incomplete, and must not add to the backups from which it comes.
  if (isRecovering(context)) return lookMs;
  // The newest backup of the state would lack all apps, and displace the ones that can bring them back.
  if (context.lacksSchedule() || !context.isConfirmed()) return lookMs;
  const { role } = peers.leadership();
  // Without a leader, this host may have an outdated schedule.
  const self = { ...peers.self, isLeader: role === 'leader' };
  if (role === 'none') return lookMs;
  const waiting = await comparisons.run(
    context,
    plan().filter((task) => isTaskOf(task, self)),
  );
  // The volumes of an app are saved together.
  const mustWait = ({ name, volume }: Task): boolean =>
    volume !== undefined && waiting.some((each) => dirname(each.name) === dirname(name));
  const tasks = plan();
  const due = tasks.filter((task) => task.isDue && isTaskOf(task, self) && !mustWait(task));
  // The one that has waited longest goes first, so that a large volume cannot keep the others from their turn.
  const triedMs = ({ failure, last }: Task): number => (failure ?? last)?.atMs ?? 0;
  const [task] = due.sort((a, b) => triedMs(a) - triedMs(b));
  if (task === undefined) return lookMs;

  if (task.name === stateSubject) {
    const agents = () => Object.fromEntries([peers.self, ...peers.members()].map((each) => [each.hostname, each.addr]));
    const save = async (writer: Writer) => successOf(await saveState(writer, { ...context, agents }));
    const share = sharer(context, [task]);
    await share(task, await attempt(context, task, save));
  } else if (task.kind === 'backup') {
    const app = dirname(task.name);
    // The volumes that are not due are saved too, because only those of one moment can be restored together.
    const set = tasks.filter((each) => dirname(each.name) === app && each.obstacle === null && isTaskOf(each, self));
    await saveVolumes(context, set);
  } else {
    const subjects = tasks.flatMap(({ name, kind, last }) => (kind === 'backup' && last !== null ? name : []));
    const share = sharer(context, [task]);
    const result = await attempt(context, task, async ({ restic, cluster }) => {
      const { trial, signal, state, keeper } = context;
      if (task.kind === 'verify')
        return verifyBackups({
          restic,
          cluster,
          subjects,
          databases: triedDatabases(state()),
          keeper,
          logs: readShared(records).logs ?? new Map(),
          trial,
          signal,
          before: task.last,
        });
      await pruneBackups(restic, cluster, () => catchUp(context).then(() => readShared(records)), state);
      return { atMs: Date.now(), bytes: 0 };
    });
    await share(task, result);
  }
  return 0;
}

async function saveVolumes(context: BackupContext, tasks: readonly Task[]): Promise<void> {
  const share = sharer(context, tasks);
  const sources = new Sources(context, tasks, () => endWaits(context, tasks, share));
  const results = new Map<Task, Result | null>();
  try {
    for (const task of tasks) {
      const save = async (writer: Writer) =>
        successOf(await saveVolume(writer, context.keeper, task, await sources.of(task.name, writer)));
      results.set(task, await attempt(context, task, save, sources));
    }
  } finally {
    await sources.end();
  }
  for (const [task, result] of results) await share(task, result);
}

/** A long stop must not be shown with the reason for which the last attempt has waited. */
async function endWaits(context: BackupContext, tasks: readonly Task[], share: Share): Promise<void> {
  for (const task of tasks) {
    const { failure, ...rest } = readShared(context.records).results.get(task.name) ?? { series: task.stamp.series };
    if (failure?.isWaiting) await share(task, rest);
  }
}

function successOf(backup: Backup): Success {
  const { id, atMs, bytes } = viewOf(backup);
  const log = baseOf(backup);
  return { id, atMs, bytes, ...(log && { log }) };
}

/** Call it when the temporary files of the attempt are gone, so that they do not count as a full disk. */
type Share = (task: Task, result: Result | null) => Promise<void>;

/** Call it before the attempt, with all tasks that the attempt performs. */
function sharer(context: BackupContext, tasks: readonly Task[]): Share {
  // An attempt that fills the disk by itself would otherwise be repeated without a pause, also for another of its volumes.
  const wasEarly = tasks.some(({ failure }) => failure?.lackedRoom) && !lacksRoom(context);
  return async (task, result) => {
    if (result === null) return;
    // The disk decides instead of the error, because restic and the keeper report a lack of space without a code.
    const marked = result.failure &&
      !wasEarly &&
      lacksRoom(context) && { failure: { ...result.failure, lackedRoom: true as const } };
    await context.records.report(changeOf(resultRecords, task.name, { ...result, ...marked }));
  };
}

/** Null: the agent is stopping. */
async function attempt(
  context: BackupContext,
  task: Task,
  work: (writer: Writer) => Promise<Success>,
  sources?: Sources,
): Promise<Result | null> {
  const { records, peers, signal, log } = context;
  const host = peers.self.hostname;
  const run = runOf(readShared(records), Date.now());
  const stop = () => sources?.hasStopped === true && ({ hasStopped: true } as const);
  try {
    const stalledMs = task.kind === 'prune' ? patienceMs.prune : patienceMs.transfer;
    await inRepository(context, patienceMs.contact, async (restic, { repository, repositoryId: id }) => {
      if ((await repositoryId(restic)) !== id) throw new Error(`${repository} is not the configured repository`);
    });
    const last = await inRepository(context, stalledMs, async (restic, { cluster, origin }) => {
      const { workDir } = resticOptions(context, stalledMs);
      const number: Writer['number'] = (backups) => numberBackup(context, task, backups);
      return work({ restic, cluster, host, workDir, run, origin, number }).catch(async (error: unknown) => {
        // This removes only the locks of programs that have ended.
        if (isLocked(error)) await restic.run(['unlock']);
        if (!(error instanceof ResticError && error.kind === 'undeletable')) throw error;
        throw new Error(
          `${error.message}. If the server is append-only, repeat "stellwerk backups setup REPOSITORY" with --append-only`,
        );
      });
    });
    return { ...task.stamp, last: { ...last, ...stop() } };
  } catch (thrown) {
    if (signal.aborted) return null;
    const error = sources?.revocation ?? thrown;
    const text = `on ${host}: ${errorText(error)}`.slice(0, maxFailureLetters);
    if (text !== task.failure?.text) log(`backups: ${task.name} ${text}`);
    const before = readShared(records).results.get(task.name);
    const { series, request } = task.stamp;
    const isWaiting = error instanceof MustWait || (isLocked(error) && !stop());
    return {
      ...(before?.series === series && before),
      series,
      ...(request !== undefined && !isWaiting && { request }),
      failure: { atMs: Date.now(), text, ...(isWaiting && { isWaiting }), ...stop() },
    };
  }
}

function isLocked(error: unknown): boolean {
  return error instanceof ResticError && error.kind === 'locked';
}
