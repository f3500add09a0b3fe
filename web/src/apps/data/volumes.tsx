import { type AppView, type CopyView, idleVolumeLabels } from '../../../../src/apps/model/api.ts';
import { stateText, type VolumeSummary, volumeNotes } from '../../../../src/apps/storage/model/summary.ts';
import { ActionButton } from '../../actions/action-button.tsx';
import { formatAge, formatBytes, unknown } from '../../common/format.ts';
import { Mark, type Tone } from '../../common/mark.tsx';
import { Moment } from '../../verwalter/roles/moment.tsx';
import { takeSnapshot } from '../actions/restore.ts';
import { TableSection } from '../table.tsx';
import { localTime } from './restore-text.ts';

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

function rowsOf({ idleVolumes }: AppView, volumes: readonly VolumeSummary[]): readonly Row[] {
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

export function Volumes({ app, volumes, now }: { app: AppView; volumes: readonly VolumeSummary[]; now: number }) {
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

function SnapshotButton({ volume }: { volume: VolumeSummary }) {
  if (volume.state !== 'ready' || volume.obstacle !== null) return null;
  return (
    <div class="inline">
      <ActionButton label="Take snapshot" need={{ schedulerRole: volume.app }} action={() => takeSnapshot(volume)} />
    </div>
  );
}
