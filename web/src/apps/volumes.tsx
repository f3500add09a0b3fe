import { type AppView, type CopyView, idleVolumeLabels } from '../../../src/apps/model/api.ts';
import { type BackupsView, backupsPath } from '../../../src/apps/storage/backup/api.ts';
import { stateText, summaryOf, type VolumeSummary, volumeNotes } from '../../../src/apps/storage/model/summary.ts';
import { type VolumesView, volumesPath } from '../../../src/apps/storage/model/view.ts';
import { usePoll } from '../cantal/poll.ts';
import { Foldable } from '../common/foldable.tsx';
import { formatAge, formatBytes, unknown } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { Moment } from '../verwalter/roles/moment.tsx';
import { PressButton } from '../verwalter/roles/press-button.tsx';
import { localTime, Snapshots } from './snapshots.tsx';
import { TableSection } from './table.tsx';

const everyMs = 2_000;
/** A backup is made every few hours. */
const backupsEveryMs = 10_000;

const copyTones: Readonly<Record<CopyView['state'], Tone>> = {
  new: 'warn',
  current: 'good',
  behind: 'bad',
  lost: 'bad',
};

/** A volume, or a folder that it has left on another host. */
interface Row extends Pick<VolumeSummary, 'name' | 'host' | 'bytes'> {
  readonly users: string;
  readonly volume?: VolumeSummary;
}

function rowsOf({ idleVolumes = [] }: AppView, volumes: readonly VolumeSummary[]): readonly Row[] {
  const folders = idleVolumes.filter(
    (idle) => !idle.isAppStopped && !volumes.some(({ name, host }) => name === idle.name && host === idle.host),
  );
  return [
    ...volumes.map((volume) => {
      const [users, state] = [volume.users.join(', ') || 'none', stateText(volume)];
      return { ...volume, volume, users: state === null ? users : `${users} (${state})` };
    }),
    ...folders.map((idle) => ({ ...idle, users: `none (${idleVolumeLabels[idle.kind]})` })),
  ];
}

export function Volumes({ app, now }: { app: AppView; now: number }) {
  const { value: view, problem } = usePoll<VolumesView>(`${volumesPath}?app=${app.name}`, everyMs);
  const backups = usePoll<BackupsView>(view?.volumes.length ? backupsPath : null, backupsEveryMs).value;
  if (view === null) return problem === null ? null : <p class="notice bad">The volumes are not shown: {problem}</p>;
  const volumes = view.volumes.map((volume) => summaryOf(volume, app, backups));
  return (
    <TableSection
      title="Volumes"
      rows={rowsOf(app, volumes)}
      keyOf={({ name, host }) => `${name} ${host}`}
      columns={[
        { title: 'Volume', cell: ({ name }) => name },
        { title: 'Process', cell: ({ users }) => users },
        { title: 'Host', cell: ({ host }) => host ?? unknown },
        {
          title: 'Size',
          cell: ({ bytes, volume }) =>
            formatBytes(bytes) + (volume?.limitBytes ? ` of ${formatBytes(volume.limitBytes)}` : ''),
        },
        { title: 'Copies', cell: ({ volume }) => <Copies copies={volume?.storage?.copies ?? []} now={now} /> },
        {
          title: 'Last snapshot',
          cell: ({ volume }) => <Moment ms={volume?.snapshots.at(-1)?.atMs ?? null} now={now} />,
        },
        { title: 'Last backup', cell: ({ volume }) => <Backup backup={volume?.backup ?? null} now={now} /> },
        { title: 'Actions', kind: 'acts', cell: ({ volume }) => volume && <SnapshotButton volume={volume} /> },
      ]}
    >
      {volumes.map((volume) => (
        <div key={volume.name} class="app-volume">
          {volumeNotes(volume, localTime).map((note) => (
            <p key={note}>
              <b>{volume.name}:</b> {note}
            </p>
          ))}
          {volume.snapshots.length > 0 && (
            <Foldable summary={`Snapshots of ${volume.name} (${volume.snapshots.length})`}>
              {() => <Snapshots volume={volume} all={volumes} now={now} />}
            </Foldable>
          )}
        </div>
      ))}
    </TableSection>
  );
}

function Copies({ copies, now }: { copies: readonly CopyView[]; now: number }) {
  if (copies.length === 0) return <span>{unknown}</span>;
  return (
    <div>
      {copies.map(({ host, state, upTo }) => (
        <div key={host}>
          <Mark tone={copyTones[state]} />
          {[host, state !== 'current' && state, upTo !== null && `${formatAge(upTo, now)} old`]
            .filter(Boolean)
            .join(', ')}
        </div>
      ))}
    </div>
  );
}

function Backup({ backup, now }: { backup: VolumeSummary['backup']; now: number }) {
  if (backup === null || backup === 'excluded') return <span>{backup === null ? unknown : 'off'}</span>;
  const { last, failure, isOverdue } = backup;
  return (
    <span>
      <Mark tone={failure !== null || isOverdue ? 'bad' : last === null ? 'idle' : 'good'} />
      {last === null ? 'none yet' : <Moment ms={last.atMs} now={now} />}
      {isOverdue && ', overdue'}
    </span>
  );
}

function SnapshotButton({ volume: { app, name, host, state, obstacle } }: { volume: VolumeSummary }) {
  if (state !== 'ready' || obstacle !== null) return null;
  const title = `Snapshot of ${app}/${name}`;
  return (
    <div class="inline">
      <PressButton
        title="Take snapshot"
        needsLeader={false}
        request={{ path: `${volumesPath}/${app}/${name}/snapshot`, body: { host }, title, key: title, done: 'taken' }}
      />
    </div>
  );
}
