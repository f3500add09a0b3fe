// Compares the data of this host's tasks with their last backups, and numbers the next ones. ancestry.ts has the rules.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { hasLeft } from '../../../apps/model/lineage.ts';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { type Holding, isOfHolder, isRestored, lastNumbered, leftOf, nextAncestry } from '../ancestry.ts';
import type { Backup, Receipt } from '../catalog.ts';
import { type BackupContext, inRepository, patienceMs, resticOptions } from '../context.ts';
import { planTasks, type Task } from '../plan.ts';
import { type Ancestry, acceptance, ancestryRecords, changeOf, readShared } from '../records.ts';
import { listBackups } from '../repository.ts';
import { lastFetched } from './fetches.ts';

const retryMs = 60_000;
/** The next backup compares too, so an idle host need not try for ever. */
const maxAttempts = 5;
/** After a boot, a copy that is ahead makes the volume lost within this time. The operator then usually continues from the copy. */
const copiesMs = 30_000;

/** The comparisons that need no backup: after the start of the agent, and after a restore. */
export class Comparisons {
  /** When each is due. */
  readonly #dueMs = new Map<string, number>();
  readonly #failures = new Map<string, number>();
  #sinceMs: number | undefined;

  /** Returns the tasks that must wait for their result. */
  async run(context: BackupContext, tasks: readonly Task[]): Promise<readonly Task[]> {
    const keyOf = ({ name, stamp, left, volume }: Task): string =>
      `${name} ${stamp.series} ${left ? volume?.generation : ''}`;
    const nowMs = performance.now();
    this.#sinceMs ??= nowMs;
    const settledMs = this.#sinceMs + copiesMs;
    const numbered = tasks.filter((task) => isNumbered(task) && task.obstacle === null);
    const due = numbered.filter((task) => (this.#dueMs.get(keyOf(task)) ?? 0) <= nowMs);
    const fail = (task: Task, error: unknown): void => {
      if (context.signal.aborted) return;
      const failures = (this.#failures.get(keyOf(task)) ?? 0) + 1;
      this.#failures.set(keyOf(task), failures);
      const isLast = failures >= maxAttempts;
      this.#dueMs.set(keyOf(task), isLast ? Number.POSITIVE_INFINITY : nowMs + retryMs);
      const next = isLast ? '. Its next backup tries again' : '';
      context.log(`backups: ${task.name} is not compared with its last backup: ${errorText(error)}${next}`);
    };
    const settle = async (task: Task, backups: readonly Backup[]): Promise<void> => {
      const { known, next } = await compare(context, task, backups);
      const isNews = next.left.some(({ id }) => !known.left.some((each) => each.id === id));
      const isEarly = task.volume !== undefined && isNews && nowMs < settledMs;
      if (!isEarly && JSON.stringify(next) !== JSON.stringify(known)) await store(context, task, next);
      this.#dueMs.set(keyOf(task), isEarly ? settledMs : Number.POSITIVE_INFINITY);
    };
    if (due.length > 0)
      await inRepository(context, patienceMs.contact, listBackups).then(
        async ({ backups }) => {
          for (const task of due) await settle(task, backups).catch((error: unknown) => fail(task, error));
        },
        (error: unknown) => {
          for (const task of due) fail(task, error);
        },
      );
    return numbered.filter((task) => this.#dueMs.get(keyOf(task)) === settledMs);
  }
}

/** The fields of the next receipt. A backup without them is better than none, so a failure is only logged. */
export async function numberBackup(
  context: BackupContext,
  task: Task,
  backups: readonly Backup[],
): Promise<Pick<Receipt, 'serial' | 'left'>> {
  if (!isNumbered(task)) return {};
  try {
    const { next } = await compare(context, task, backups);
    const [serial, left] = [next.serial + 1, next.left];
    await store(context, task, { ...next, serial });
    return { serial, ...(left.length > 0 && { left }) };
  } catch (error) {
    context.log(`backups: ${task.name} is not compared with its last backup: ${errorText(error)}`);
    return {};
  }
}

/** Each stage with an expiry would leave a record behind. */
function isNumbered({ kind, expires }: Task): boolean {
  return kind === 'backup' && !expires;
}

/** Afterwards this host knows the number of each backup that it has listed before, unless the cluster was reset. */
export async function catchUp({ records }: BackupContext): Promise<void> {
  await records.set({});
  if (!records.isComplete(ancestryRecords.kind))
    throw new Error('the shared records are incomplete; see stellwerk status');
}

async function compare(context: BackupContext, task: Task, backups: readonly Backup[]) {
  await catchUp(context);
  const shared = readShared(context.records);
  const cluster = shared.target?.cluster ?? '';
  const present = planTasks(shared, context.state(), Date.now()).find(({ name }) => name === task.name);
  if (present?.stamp.series !== task.stamp.series || present.volume?.generation !== task.volume?.generation)
    throw new Error('the volume or the repository has changed');
  const known = shared.ancestries?.get(task.name) ?? { cluster, serial: 0, left: [] };
  const last = lastNumbered(backups.filter((each) => each.cluster === cluster && each.subject === task.name));
  const holding = await holdingOf(context, task, last);
  const left = leftOf(shared.ancestries, task.name, task.volume?.id);
  // `nextAncestry` sees only the present name of a volume.
  if (left.some(([name]) => name !== task.name) && left.some(([, all]) => isRestored(all, holding)))
    await context.records.set(acceptance(cluster, left));
  const next = nextAncestry(known, last, holding);
  const accepted = shared.accepted?.get(task.name) ?? 0;
  return { known, next: { ...next, left: next.left.filter(({ serial }) => serial > accepted) } };
}

async function holdingOf(context: BackupContext, task: Task, last: Backup | undefined): Promise<Holding | undefined> {
  const { name, volume } = task;
  if (volume === undefined) return undefined;
  const { keeper, peers } = context;
  const kept = (await keeper.list()).volumes[name];
  const snapshots = [...(kept?.snapshots.map(({ id }) => id) ?? []), ...lastFetched(context, name)];
  const file = serialFile(context, task);
  const serial = (existsSync(file) && Number(readFileSync(file, 'utf8'))) || 0;
  const holding = { ...volume, host: peers.self.hostname, serial, snapshots, descends: undefined };
  if (last?.meta === undefined || !isOfHolder(last, holding)) return holding;
  if (snapshots.includes(last.parts[0].source ?? '')) return { ...holding, descends: true };
  if (last.meta.lineage === undefined || kept?.live?.obstacle !== null) return holding;
  const [present] = await keeper.snapshot([name], { reason: 'backup' });
  return { ...holding, descends: present && !hasLeft(present, last.meta) };
}

/** A volume without snapshots has no lineage, so this file shows the reset of its host. */
function serialFile(context: BackupContext, { name, stamp }: Task): string {
  const [cluster] = stamp.series.split(' ');
  return join(resticOptions(context, 0).workDir, 'serials', `${cluster}.${name.replace('/', '.')}`);
}

async function store(context: BackupContext, task: Task, ancestry: Ancestry): Promise<void> {
  await context.records.set(changeOf(ancestryRecords, task.name, ancestry));
  if (task.volume === undefined) return;
  const file = serialFile(context, task);
  mkdirSync(dirname(file), { recursive: true });
  replaceFile(file, `${ancestry.serial}\n`, { mode: 0o600, durable: true });
}
