import { takenWith } from '../../../src/apps/storage/model/choose.ts';
import { reasonText, type VolumeSummary } from '../../../src/apps/storage/model/summary.ts';
import type { SnapshotView } from '../../../src/apps/storage/model/view.ts';
import { Moment } from '../verwalter/roles/moment.tsx';
import { AppButton } from './app-button.tsx';
import { Table } from './table.tsx';

interface Props {
  readonly volume: VolumeSummary;
  /** The volumes of its app. */
  readonly all: readonly VolumeSummary[];
}

export function localTime(atMs: number): string {
  return new Date(atMs).toLocaleString();
}

export function Snapshots({ volume, all, now }: Props & { readonly now: number }) {
  return (
    <Table
      rows={volume.snapshots.toReversed()}
      keyOf={({ id }) => id}
      columns={[
        {
          title: 'Snapshot',
          cell: ({ id, atMs }) => (
            <>
              {localTime(atMs)}
              <small>{id}</small>
            </>
          ),
        },
        { title: 'Taken', cell: ({ atMs }) => <Moment ms={atMs} now={now} /> },
        { title: 'Hosts', cell: ({ hosts }) => hosts.join(', ') },
        { title: 'Reason', kind: 'text', cell: reasonText },
        { title: 'Actions', kind: 'acts', cell: (each) => <Restore volume={volume} all={all} snapshot={each} /> },
      ]}
    />
  );
}

function Restore({ volume, all, snapshot }: Props & { readonly snapshot: SnapshotView }) {
  const host = snapshot.hosts.find((each) => each === volume.host) ?? snapshot.hosts[0];
  if (host === undefined || snapshot.removedAtMs !== null) return null;
  const own = { volume, snapshot };
  const others = all.flatMap((other) => {
    const found = other === volume ? null : takenWith(snapshot, other);
    return found?.host === host ? [{ volume: other, snapshot: found.snapshot }] : [];
  });
  const button = (title: string, parts: readonly (typeof own)[]) => {
    const names = parts.map((part) => part.volume.name).join(', ');
    const users = [...new Set(parts.flatMap((part) => part.volume.users))].join(', ');
    const question = [
      `Return ${names} to ${localTime(snapshot.atMs)}?`,
      users !== '' && `This stops ${users} for a moment.`,
      host !== volume.host && `It continues on ${host}, which has that snapshot.`,
      'The present files are kept as a snapshot for a week. Restore that one to undo this.',
    ];
    const snapshots = Object.fromEntries(parts.map((part) => [part.volume.name, part.snapshot.id]));
    return (
      <AppButton
        app={volume.app}
        action={{ action: 'promote', host, snapshots }}
        title={title}
        subject={`${names} to ${localTime(snapshot.atMs)}`}
        confirm={question.filter(Boolean).join(' ')}
      />
    );
  };
  return (
    <div class="inline">
      {others.length > 0 && button('Restore together', [own, ...others])}
      {button('Restore', [own])}
    </div>
  );
}
