// The steps of an upgrade that give the new volume its data, and wait for its copies.

import { appView } from '../../../apps/deployment/cluster/requests.ts';
import { formatDuration } from '../../../base/durations.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { clockOf } from '../../../client/clock.ts';
import { poll } from '../../../client/poll.ts';
import { countDifferences, countsIn, countsText } from '../counts.ts';
import { titleOf } from '../engines.ts';
import { copiesOf, copyDeadlineMs, partialCopies, withoutCopies } from '../upgrade.ts';
import { volumeDeadlineMs, type Work } from './change.ts';
import type { Isolation } from './isolation.ts';
import { adviseDump, cloneStopped, completeLink, isStillLinkable, type Link, prepareLink, runLink } from './link.ts';
import { ask, hasZstd, outputOf, type Server, stampOf } from './server.ts';

interface Filling extends Work {
  readonly host: string;
  readonly copied: readonly string[];
  readonly byDump?: boolean;
}

export interface Filled {
  /** When the new volume was complete, by the clock of its host. */
  readonly filledMs: number;
  /** The time for its copies. */
  readonly withinMs: number;
}

/** The data has reached the new server. */
interface Copy {
  /** The text of the step. */
  readonly text: string;
  readonly oldCounts: Promise<string>;
}

type Enter = (step: 'stop' | 'copy' | 'compare') => Promise<void>;

/** The old server counts while the new one works. Its failure shows when the result is awaited. */
function startCounting(source: Server): Promise<string> {
  const counts = ask(source, 'counts');
  counts.catch(() => {});
  return counts;
}

async function restart({ to, release }: Work, isolation: Isolation, { container }: Server): Promise<Server> {
  await isolation.endContainer(container);
  return isolation.startServer(to, release);
}

export async function fill(work: Filling, isolation: Isolation, enter: Enter): Promise<Filled> {
  const { app, name, report, from, to, host } = work;
  const clock = clockOf(work.cluster);
  const startMs = clock.nowMs();
  report.progress('start', titleOf(to));
  let target = await isolation.startServer(to, work.release);
  const isPostgres = target.engine.family === 'postgres';
  const link = isPostgres && !work.byDump ? await prepareLink(work, target, isolation.token) : null;
  if (link !== null) {
    const early = { filledMs: link.clonedMs, withinMs: Math.max(volumeDeadlineMs, copyDeadlineMs(link.bytes)) };
    await awaitCopies(work, isolation, 'start', early);
    await isolation.endContainer(target.container);
    target = { ...target, container: await isolation.startContainer(work.release, true) };
  }
  report.step('start', `${titleOf(to)} on ${host}, with the new volume "${to.volumes[0]}"`);

  await enter('stop');
  report.progress('stop', app);
  await isolation.stopApp(`the upgrade of ${name}`);
  // pg_upgrade needs the files of a server that has shut down.
  const clone = link && (await cloneStopped(work, target, link, isolation.token));
  const source = await isolation.startServer(from, work.serving);
  report.step('stop', `no program of ${app} runs, and nothing else reaches ${titleOf(from)}`);

  await enter('copy');
  const linked = link !== null && clone !== null ? await tryLink(work, source, target, link, clone) : null;
  const fail = (error: unknown): never => {
    if (linked !== null) adviseDump(target, error);
    throw error;
  };
  if (link !== null) target = await restart(work, isolation, target).catch(fail);
  const copying = linked === null ? dump(work, source, target) : completeLink(work, source, target).then(() => linked);
  const explained = (error: Error): Promise<never> =>
    Promise.reject(isolation.signal.aborted ? error : new Error(`the copy has failed: ${error.message}`));
  const { text, oldCounts } = await copying.catch(explained);
  report.step('copy', text);
  // These settings apply at the next start, and after the switch there would be no way back.
  if (isPostgres && (await ask(source, 'altered')) !== '')
    target = await restart(work, isolation, target).catch(({ message }: Error) =>
      Promise.reject(new Error(`with the settings of ALTER SYSTEM, ${message}`)),
    );

  await enter('compare');
  report.progress('compare', 'counting rows');
  const [old, copied, filledMs] = await Promise.all([
    oldCounts.then(countsIn),
    ask(target, 'counts').then(countsIn),
    stampOf(target),
  ]);
  const differences = countDifferences(old, copied);
  if (differences.length > 0) fail(new Error(['the copy differs:', ...differences.slice(0, 10)].join('\n  ')));
  report.step('compare', `both have ${countsText(source.engine, old)}`);
  return { filledMs, withinMs: Math.max(volumeDeadlineMs, clock.nowMs() - startMs) };
}

/** Null: it needs a dump. */
async function tryLink(work: Work, source: Server, idle: Server, link: Link, clone: string): Promise<Copy | null> {
  await ask(source, 'settled');
  if (!(await isStillLinkable(work, source, idle, link))) return null;
  const oldCounts = startCounting(source);
  work.report.progress('copy', 'pg_upgrade');
  return (await runLink(work, idle, link, clone)) ? { text: 'with pg_upgrade', oldCounts } : null;
}

async function dump({ report }: Work, source: Server, target: Server): Promise<Copy> {
  const packer = (await Promise.all([source, target].map(hasZstd))).every(Boolean) ? 'zstd' : 'gzip';
  let bytes = 0;
  let oldCounts: Promise<string> | undefined;
  async function* exported(): AsyncGenerator<Buffer> {
    for await (const chunk of outputOf(source, 'export', [packer])) {
      bytes += chunk.length;
      report.progress('copy', `${formatBytes(bytes)} compressed`);
      yield chunk;
    }
    oldCounts = startCounting(source);
  }
  await ask(target, 'import', [packer], exported());
  if (oldCounts === undefined) throw new Error('the import has ended before the export');
  return { text: `${formatBytes(bytes)} compressed`, oldCounts };
}

/** Returns whether it has waited. `step` is for the progress. */
export async function awaitCopies(
  { app, cluster, report, copied }: Filling,
  isolation: Isolation,
  step: string,
  { filledMs, withinMs }: Filled,
): Promise<boolean> {
  let hasWaited = false;
  let problems: readonly string[] = [];
  const look = async (): Promise<readonly string[]> => {
    const copies = copiesOf(await appView(cluster, app), copied);
    const hosts = partialCopies(copies, filledMs);
    problems = copies.flatMap(({ problem }) => problem ?? []);
    isolation.signal.throwIfAborted();
    hasWaited ||= hosts.length > 0;
    if (hosts.length > 0) report.progress(step, `copying the new volume to ${hosts.join(', ')}`);
    return hosts;
  };
  const late = await poll(clockOf(cluster), withinMs, look, (hosts) => hosts.length === 0);
  if (late.length > 0)
    throw new Error(
      `the new data has not reached ${late.join(', ')} within ${formatDuration(withinMs)}${problems.map((each) => `: ${each}`).join('')}. ${withoutCopies}`,
    );
  return hasWaited;
}
