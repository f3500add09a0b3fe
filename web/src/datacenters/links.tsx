import type { LinkView, SiteView } from '../../../src/datacenters/api.ts';
import { type TableColumn, TableSection } from '../apps/table.tsx';
import { formatBytes, formatDuration, unknown } from '../common/format.ts';

type Row = LinkView & { readonly name: string };

function ago(ms: number | null): string {
  return ms === null ? unknown : `${formatDuration(ms)} ago`;
}

function skewText(ms: number | null): string {
  if (ms === null) return unknown;
  return Math.abs(ms) < 1_000 ? 'the same' : `${formatDuration(Math.abs(ms))} ${ms > 0 ? 'ahead' : 'behind'}`;
}

const columns: readonly TableColumn<Row>[] = [
  { title: 'To', cell: ({ name }) => name },
  {
    title: 'We heard it',
    kind: 'text',
    cell: ({ silent_ms, heard_us_ms, heard_by, problem }) => (
      <>
        {heard_us_ms === null ? 'not yet' : ago(silent_ms)}
        {Object.entries(heard_by).map(([site, ms]) => (
          <small key={site}>
            {site} heard it {ago(ms)}
          </small>
        ))}
        {problem !== null && <small>{problem}</small>}
      </>
    ),
  },
  { title: 'It heard us', cell: ({ heard_us_ms }) => ago(heard_us_ms) },
  { title: 'Round trip', cell: ({ rtt_ms }) => (rtt_ms === null ? unknown : `${rtt_ms} ms`) },
  { title: 'Its clock', cell: ({ skew_ms }) => skewText(skew_ms) },
  { title: 'Silent', cell: ({ silences }) => (silences === 1 ? 'once' : `${silences} times`) },
  { title: 'Sent', cell: ({ bytes_sent }) => formatBytes(bytes_sent) },
  { title: 'Received', cell: ({ bytes_received }) => formatBytes(bytes_received) },
];

export function Links({ sites }: { sites: readonly SiteView[] }) {
  const rows = sites.flatMap(({ name, link }) => (link === null ? [] : [{ name, ...link }]));
  return <TableSection title="Links in the last hour" rows={rows} keyOf={({ name }) => name} columns={columns} />;
}
