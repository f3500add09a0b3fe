import type { AppView } from '../../../src/apps/model/api.ts';
import { readyText } from '../../../src/apps/model/process-text.ts';
import { titleOf } from '../../../src/features/databases/engines.ts';
import { databasesOf } from '../../../src/features/databases/of-release.ts';
import { TableSection } from '../apps/table.tsx';
import { useRelease } from '../apps/use-release.ts';
import { formatBytes, unknown } from '../common/format.ts';
import { Link } from '../navigation/link.tsx';
import { databaseHref } from './address.ts';

/** The databases of the serving release, as in `stellwerk db list`. */
export function DatabaseList({ app }: { app: AppView }) {
  const hasVolumes = app.processes.some(({ volumes }) => volumes.length > 0);
  const release = useRelease(app.name, hasVolumes ? app.release : null);
  const rows = (release === null ? [] : databasesOf(release)).flatMap(({ name, facts }) =>
    app.processes.filter((each) => each.name === name).map((view) => ({ name, facts, view })),
  );
  return (
    <TableSection
      title="Databases"
      rows={rows}
      keyOf={({ name }) => name}
      columns={[
        { title: 'Database', cell: ({ name }) => <Link href={databaseHref(app.name, name)}>{name}</Link> },
        { title: 'Engine', cell: ({ facts }) => titleOf(facts) },
        { title: 'Ready', cell: ({ view }) => readyText(view) },
        { title: 'Size', cell: ({ view }) => formatBytes(view.volumes[0]?.bytes ?? null) },
        { title: 'Host', cell: ({ view }) => view.volumes[0]?.host ?? unknown },
      ]}
    />
  );
}
