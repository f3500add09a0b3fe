import { useLayoutEffect, useState } from 'preact/hooks';
import { useAnomalies } from '../cantal/anomalies.ts';
import { usePoll } from '../cantal/poll.ts';
import { useStatus } from '../cantal/status.ts';
import { useServes } from '../client/served.ts';
import { formatCount } from '../common/format.ts';
import { Tabs } from '../common/tabs.tsx';
import { HostChoice } from './host-choice.tsx';
import { Icon } from './icon.tsx';
import { Link } from './link.tsx';
import { useOfferedSections } from './offered.ts';
import { isSystem, parentOf, type Section, sectionOf } from './sections.ts';

const appsEveryMs = 10_000;

/** Null while unknown. A failed request and a lost schedule do not prove that there are none. */
function useHasApps(): boolean | null {
  const isServed = useServes('GET /v1/apps');
  const { value, problem } = usePoll('GET /v1/apps', appsEveryMs, isServed ? { query: { only: '' } } : null);
  if (!isServed) return isServed;
  if (value === null) return problem === null ? null : true;
  return value.isLost ?? value.names?.length !== 0;
}

/** The daily pages, then the entry System. Without apps, System comes first and stays open. */
export function Menu({ path }: { path: string }) {
  const offered = useOfferedSections();
  const hasApps = useHasApps();
  const current = sectionOf(path);
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => setOpen(isSystem(current)), [current]);
  // Entries must not change places under the pointer.
  if (hasApps === null) return null;
  const list = (shown: (section: Section) => boolean) => (
    <ul>
      {offered.filter(shown).map((section) => (
        <li key={section.title}>
          <Link href={section.pages[0].path} current={section === current}>
            <Icon name={section.title} />
            {section.title}
            <Count path={section.pages[0].path} />
          </Link>
        </li>
      ))}
    </ul>
  );
  const isExpanded = isOpen || !hasApps;
  const system = offered.some(isSystem) && (
    <div class="system">
      <button type="button" aria-expanded={isExpanded} disabled={!hasApps} onClick={() => setOpen(!isOpen)}>
        <Icon name="System" />
        System
      </button>
      {isExpanded && (
        <>
          {list((section) => isSystem(section) && section.scope !== 'host')}
          <HostChoice path={path} />
          {list(({ scope }) => scope === 'host')}
        </>
      )}
    </div>
  );
  const home = sectionOf('/');
  return (
    <nav class="menu" aria-label="Pages">
      {list((section) => section === home)}
      {!hasApps && system}
      {list((section) => section !== home && !isSystem(section))}
      {hasApps && system}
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
export function SectionTabs({ path }: { path: string }) {
  const pages = sectionOf(path)?.pages ?? [];
  // A phone has no room for all tabs.
  useLayoutEffect(
    () => void document.querySelector('.tabs [aria-current]')?.scrollIntoView({ block: 'nearest', inline: 'center' }),
    [path],
  );
  if (pages.length < 2) return null;
  return (
    <Tabs
      label="Section"
      tabs={pages.map(({ title, path: href }) => ({ title, href, isCurrent: href === parentOf(path) }))}
    />
  );
}
