import type { AppView, ReleaseView } from '../../../src/apps/model/api.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { Changes } from '../events/event-list.tsx';
import { Moment } from '../verwalter/roles/moment.tsx';
import { AppButton } from './app-button.tsx';
import { TableSection } from './table.tsx';
import { canRollBackTo } from './words.ts';

const tones: Readonly<Record<ReleaseView['state'], Tone>> = {
  deploying: 'warn',
  serving: 'good',
  served: 'idle',
  failed: 'bad',
  superseded: 'idle',
};

export function Releases({ app, now }: { app: AppView; now: number }) {
  return (
    <TableSection
      title="Releases"
      rows={app.releases}
      keyOf={({ number }) => number}
      columns={[
        { title: 'Release', cell: ({ number }) => `r${number}` },
        {
          title: 'State',
          cell: ({ state, distrusted }) => (
            <>
              <Mark tone={tones[state]} />
              {distrusted ? 'distrusted' : state}
            </>
          ),
        },
        { title: 'Created', cell: ({ at }) => <Moment ms={at} now={now} /> },
        { title: 'By', cell: ({ by }) => by },
        {
          title: 'Change',
          kind: 'text',
          cell: ({ commit, note, changes = [] }) => (
            <>
              {commit !== null && <code title={commit}>{commit.slice(0, 7)} </code>}
              {note}
              <Changes changes={changes} />
            </>
          ),
        },
        { title: 'Actions', kind: 'acts', cell: (release) => <Actions app={app} release={release} /> },
      ]}
    />
  );
}

function Actions({ app, release }: { app: AppView; release: ReleaseView }) {
  const { number, state } = release;
  return (
    <div class="inline">
      {canRollBackTo(release, app) && (
        <AppButton
          app={app.name}
          action={{ action: 'rollback', to: number }}
          title="Roll back"
          subject={`${app.name} to r${number}`}
          confirm={`Roll ${app.name} back to r${number} at once? Changes to data, such as migrations, are not undone.`}
        />
      )}
      {state !== 'serving' && state !== 'deploying' && !release.distrusted && (
        <AppButton
          app={app.name}
          action={{ action: 'deploy', release: number }}
          title="Deploy"
          subject={`${app.name} r${number}`}
          confirm={`Deploy r${number} of ${app.name}?${state === 'failed' ? ' It has failed before.' : ''}`}
        />
      )}
    </div>
  );
}
