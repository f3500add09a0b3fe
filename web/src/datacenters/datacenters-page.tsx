import '../apps/apps.css';
import type { ComponentChildren } from 'preact';
import { type DealView, dealText, isOutdated, roleText, type SiteView } from '../../../src/datacenters/api.ts';
import { type TableColumn, TableSection } from '../apps/table.tsx';
import { Frame } from '../cantal/frame.tsx';
import { usePoll } from '../cantal/poll.ts';
import { formatBytes, formatDuration, unknown } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { Links } from './links.tsx';

const everyMs = 2_000;

export function DatacentersPage() {
  const { value, problem } = usePoll('GET /v1/datacenters', everyMs);
  const { self, sites = [], deals = [], problems = [], refused = 0 } = value ?? {};
  const roles = [...new Set(sites.flatMap(({ figures }) => Object.keys(figures?.roles ?? {})))].sort();
  return (
    <Frame title="Sites" of={self ?? undefined} problem={problem}>
      {self === null && (
        <p class="muted">
          This cluster is not linked to other data centres. See <code>stellwerk sites --help</code>.
        </p>
      )}
      {problems.map((text) => (
        <p key={text} class="trouble">
          {text}
        </p>
      ))}
      <TableSection title="Sites" rows={sites} keyOf={({ name }) => name} columns={siteColumns} />
      <TableSection
        title="Instances"
        rows={roles}
        keyOf={(role) => role}
        columns={[{ title: 'Role', cell: (role) => role }, ...sites.map(roleColumn)]}
      />
      {deals.length > 0 && (
        <section aria-label="Requests and grants">
          <h2>Requests and grants</h2>
          {deals.map((deal) => (
            <p key={`${deal.lender} ${deal.borrower} ${deal.role}`}>
              {dealText(deal)} <span class="muted">{leaseText(deal)}</span>
            </p>
          ))}
        </section>
      )}
      <Links sites={sites} />
      {sites.length > 0 && (
        <p class="muted">
          To see the hosts of another data centre or to change something there, open its own page.
          {refused > 0 && ` Connections refused for their key or their number: ${refused}.`}
        </p>
      )}
    </Frame>
  );
}

function leaseText({ granted, for_ms, renewed_ms }: DealView): string {
  return `${granted > 0 ? `for ${formatDuration(for_ms)}, ` : ''}renewed ${formatDuration(renewed_ms)} ago`;
}

function toneOf({ state, lost, stale }: SiteView): Tone {
  if (state === 'silent') return 'bad';
  return lost || stale || state === 'leaderless' || state === 'incompatible' ? 'warn' : 'good';
}

function State({ site }: { site: SiteView }) {
  const { state, lost, stale, link, age_ms, figures } = site;
  const notes = [
    ...(lost ? [state === 'reachable' ? 'returning; still taken over' : 'lost; taken over'] : []),
    ...(stale ? ['its scheduler fails'] : []),
    ...(figures !== null && isOutdated(site) ? [`figures are ${formatDuration(age_ms)} old`] : []),
  ];
  return (
    <>
      <Mark tone={toneOf(site)} />
      {state === 'silent' ? `silent for ${formatDuration(link?.silent_ms ?? null)}` : state}
      {notes.map((note) => (
        <small key={note}>{note}</small>
      ))}
    </>
  );
}

/** Outdated figures are grey. */
function figure(site: SiteView, text: (figures: NonNullable<SiteView['figures']>) => string | null): ComponentChildren {
  return <span class={isOutdated(site) ? 'muted' : undefined}>{(site.figures && text(site.figures)) || unknown}</span>;
}

const siteColumns: readonly TableColumn<SiteView>[] = [
  { title: 'Name', cell: ({ name }) => name },
  { title: 'State', kind: 'text', cell: (site) => <State site={site} /> },
  { title: 'Hosts', cell: (site) => figure(site, ({ nodes }) => `${nodes.alive} of ${nodes.known}`) },
  { title: 'Leader', cell: (site) => figure(site, ({ leader }) => leader) },
  { title: 'CPU', cell: (site) => figure(site, ({ cpu }) => cpu && `${cpu.used} of ${cpu.total} cores`) },
  {
    title: 'Memory',
    cell: (site) =>
      figure(site, ({ memory }) => memory && `${formatBytes(memory.used)} of ${formatBytes(memory.total)}`),
  },
  { title: 'Errors', cell: (site) => figure(site, ({ errors }) => String(errors)) },
  { title: 'Version', cell: ({ version }) => version ?? unknown },
];

function roleColumn(site: SiteView): TableColumn<string> {
  return { title: site.name, cell: (role) => figure(site, ({ roles }) => roleText(roles[role])) };
}
