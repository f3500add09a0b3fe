import { useAnomalies } from '../cantal/anomalies.ts';
import { useStatus } from '../cantal/status.ts';
import { useScheduler } from '../client/served.ts';
import { formatCount } from '../common/format.ts';
import { useSession } from '../session/session.ts';
import { HostChoice } from './host-choice.tsx';
import { Link } from './link.tsx';
import { aboutApps, parentOf, type Section, sectionOf, sections } from './sections.ts';

/** The sections about the cluster, then those about this host. */
export function Menu({ path }: { path: string }) {
  const scheduler = useScheduler();
  const isLinked = typeof useStatus().value?.datacenter === 'string';
  const seesAll = useSession().person?.sees === undefined;
  const offered = sections.filter(({ pages: [{ path }] }) =>
    seesAll ? isLinked || path !== '/datacenters' : aboutApps.includes(path),
  );
  const entries = (shown: (section: Section) => boolean) =>
    offered.filter(shown).map((section) => (
      <li key={section.title}>
        <Link href={section.pages[0].path} current={section === sectionOf(path)}>
          {section.title}
          <Count path={section.pages[0].path} />
        </Link>
      </li>
    ));
  return (
    <nav class="menu" aria-label="Pages">
      <ul>{entries(({ scope }) => scope === 'cluster' || (scope === 'scheduler' && scheduler !== false))}</ul>
      {seesAll && <HostChoice path={path} />}
      <ul>{entries(({ scope }) => scope === 'host')}</ul>
    </nav>
  );
}

function Count({ path }: { path: string }) {
  const { value: status } = useStatus();
  const counts: Readonly<Record<string, readonly [count: number | undefined, hint: string]>> = {
    '/local/status': [
      useAnomalies().value?.anomalies.filter(({ concern }) => concern).length,
      'unusual changes that need a look',
    ],
    '/local/processes': [status?.processes, 'running now'],
    '/local/metrics': [status?.health.series, 'series with a sample in the hour'],
  };
  const [count = 0, hint] = counts[path] ?? [];
  if (count === 0) return null;
  return (
    <span class={path === '/local/status' ? 'count unusual' : 'count'} title={hint}>
      {' '}
      {formatCount(count)}
    </span>
  );
}

/** The pages of the current section. */
export function Tabs({ path }: { path: string }) {
  const pages = sectionOf(path)?.pages ?? [];
  if (pages.length < 2) return null;
  return (
    <nav class="section-tabs" aria-label="Section">
      {pages.map((page) => (
        <Link key={page.path} href={page.path} current={page.path === parentOf(path)}>
          {page.title}
        </Link>
      ))}
    </nav>
  );
}
