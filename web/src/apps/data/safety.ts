// Judges whether the data of an app survives the loss of a disk. Only a finished copy or backup counts.
import type { ProblemKind } from '../../../../src/agent/problems/kinds/all.ts';
import type { AppView } from '../../../../src/apps/model/api.ts';
import type { VolumeSummary } from '../../../../src/apps/storage/model/summary.ts';
import type { VolumesView } from '../../../../src/apps/storage/model/view.ts';
import type { WrittenView } from '../../../../src/apps/storage/model/written.ts';
import { writtenText } from '../../../../src/apps/storage/model/written-text.ts';
import type { BackupsView } from '../../../../src/features/backups/model/api.ts';
import type { Problem } from '../../client/api.ts';
import { formatAge } from '../../common/format.ts';
import { type Verdict, worstFirst } from '../verdict.ts';

/** Null means unknown. */
export interface Storage {
  readonly volumes: readonly VolumeSummary[] | null;
  readonly silent: VolumesView['silent'];
  readonly backups: BackupsView | null;
  readonly written: WrittenView | null;
  /** Why `volumes` is missing or outdated. */
  readonly problem: string | null;
}

/** The problems that the view of a volume does not show. */
const threats: ReadonlyMap<string, string> = new Map<ProblemKind, string>([
  ['volume-damaged', 'A volume is damaged'],
  ['copy-damaged', 'A copy is damaged'],
  ['snapshot-damaged', 'A snapshot is damaged'],
  ['volume-diverged', 'Data has diverged'],
  ['volume-limit', 'A volume lacks space'],
  ['pool-full', 'A pool lacks space'],
  ['pool-errors', 'A disk has errors'],
  ['pool-unmounted', 'A pool is not mounted'],
  ['keeper-frozen', 'Snapshots have stopped'],
  ['copy-missing', 'A copy is missing'],
]);

interface Protection {
  readonly state: 'sound' | 'short' | 'doubtful' | 'none' | 'unknown';
  readonly text: string;
}

function copyOf(
  { name, storage }: VolumeSummary,
  { standby }: AppView,
  silent: Storage['silent'],
  now: number,
): Protection {
  const copies = storage?.copies ?? [];
  const late = copies.find(({ state }) => state === 'behind' || state === 'lost');
  const current = copies.filter(({ state }) => state === 'current').map(({ host }) => host);
  const remote = standby?.volumes.find((each) => each.name === name)?.upTo ?? null;
  if (late !== undefined) {
    const exists =
      current.length > 0 || remote !== null || copies.some(({ state, upTo }) => state === 'behind' && upTo !== null);
    return {
      state: exists ? 'doubtful' : 'none',
      text: `copy on ${late.host} is ${late.state === 'lost' ? 'out of reach' : 'behind'}${current.length > 0 ? `, current copy on ${current.join(', ')}` : ''}`,
    };
  }
  const unheard = current.find((host) => Object.hasOwn(silent, host));
  if (unheard !== undefined) return { state: 'doubtful', text: `${unheard} does not report its copy` };
  if (current.length > 0 && storage?.hint) return { state: 'short', text: `copy only on ${current.join(', ')}` };
  if (current.length > 0) return { state: 'sound', text: `copy on ${current.join(', ')}` };
  if (standby && remote !== null)
    return {
      state: standby.lack === null ? 'sound' : 'doubtful',
      text: `copy in ${standby.site} is ${formatAge(remote, now)} old`,
    };
  return { state: 'none', text: copies.length > 0 ? 'first copy is under way' : 'no copy' };
}

function backupOf({ backup }: VolumeSummary, backups: BackupsView | null, now: number): Protection {
  if (backups === null) return { state: 'unknown', text: 'backups are not visible' };
  if (backup === null || backup === 'excluded') return { state: 'none', text: 'backups are off' };
  const hasFailed = (task: typeof backup | undefined) => task?.failure != null && !task.failure.isWaiting;
  if (backup.last === null)
    return { state: 'none', text: hasFailed(backup) ? 'first backup has failed' : 'no backup yet' };
  const doubt =
    (hasFailed(backup) && 'a later one has failed') ||
    (backup.isOverdue && 'the next is overdue') ||
    (backup.log?.lateSinceMs !== undefined && 'its log is not saved') ||
    (hasFailed(backups.tasks.verify) && 'the test of the repository has failed');
  const text = `backup ${formatAge(backup.last.atMs, now)} ago`;
  return doubt ? { state: 'doubtful', text: `${text}, but ${doubt}` } : { state: 'sound', text };
}

export function volumeSafety(volume: VolumeSummary, app: AppView, { backups, silent }: Storage, now: number): Verdict {
  const { name, host, state, problem, standbyFor } = volume;
  const [copy, backup] = [copyOf(volume, app, silent, now), backupOf(volume, backups, now)];
  const verdict = (tone: Verdict['tone'], text: string, facts = `${copy.text}, ${backup.text}`): Verdict => ({
    tone,
    text,
    detail: `${name}: ${facts}`,
  });
  if (standbyFor !== undefined)
    return app.standby?.lack === null
      ? verdict('idle', 'Standby copy', `the site ${standbyFor} has the volume`)
      : verdict('warn', 'Standby is not ready', app.standby?.lack ?? 'its state is unknown');
  if (state === 'lost') return verdict('bad', `Unavailable on ${host}`);
  if (copy.state === 'none' && backup.state === 'none') return verdict('warn', `Only on ${host}`);
  if (Object.hasOwn(silent, host ?? '')) return verdict('warn', `Unknown on ${host}`, 'its host does not report it');
  if (problem !== null) return verdict('warn', `Error on ${host}`, problem);
  if (state === 'changing') return verdict('warn', 'Changing');
  if (copy.state === 'doubtful') return verdict('warn', 'Copy is in doubt');
  if (copy.state === 'short') return verdict('warn', 'Too few copies');
  if (backup.state === 'doubtful') return verdict('warn', 'Backup is in doubt');
  if (copy.state === 'none') return verdict('warn', backup.state === 'sound' ? 'Backed up, no copy' : 'No copy');
  if (backup.state === 'unknown') return verdict('idle', 'Copied, backup unknown');
  return backup.state === 'sound' ? verdict('good', 'Copied and backed up') : verdict('warn', 'Copied, no backup');
}

export function isInUse({ host, isUnused, standbyFor }: VolumeSummary): boolean {
  return standbyFor !== undefined || (host !== null && !isUnused);
}

/** The worst finding. `problems` are those of the whole cluster. */
export function safetyOf(app: AppView, storage: Storage, problems: readonly Problem[], now: number): Verdict {
  const { volumes, written, problem } = storage;
  if (problem !== null) return { tone: 'warn', text: 'Unknown', detail: problem };
  if (volumes === null) return { tone: 'idle', text: 'Checking…', detail: '' };
  const used = volumes.filter(isInUse);
  const concerns = (each: Problem) =>
    each.app === null ? used.some(({ host }) => host !== null && host === each.host) : each.app === app.name;
  const reported = problems
    .flatMap((each) => [each, ...(each.symptoms ?? [])])
    .filter(concerns)
    .flatMap(({ kind, severity, message }): readonly Verdict[] => {
      const text = threats.get(kind);
      return text === undefined ? [] : [{ tone: severity === 'warning' ? 'warn' : 'bad', text, detail: message }];
    });
  const outside = (written?.instances ?? []).map(
    (each): Verdict => ({ tone: 'warn', text: 'Data outside of volumes', detail: writtenText(each) }),
  );
  const own = used.map((volume) => volumeSafety(volume, app, storage, now));
  const [worst] = worstFirst([...reported, ...outside, ...own]);
  if (worst === undefined)
    return {
      tone: 'idle',
      text: volumes.length === 0 ? 'No volumes' : 'No volume in use',
      detail: 'Files outside of volumes get no copy and no backup.',
    };
  if (worst.tone === 'good' && (written === null || Object.keys(written.silent).length > 0))
    return { ...worst, tone: 'idle', detail: 'Whether the app has data outside of its volumes is not known.' };
  const alike = own.filter(({ text }) => text === worst.text);
  return alike.length > 1 ? { ...worst, detail: alike.map(({ detail }) => detail).join('\n') } : worst;
}
