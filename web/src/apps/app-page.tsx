import { Operations } from '../operations/operations.tsx';
import { Address } from './public-address.tsx';
import '../cantal/cantal.css';
import '../verwalter/roles/roles.css';
import './apps.css';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { appNamePattern } from '../../../src/apps/model/names.ts';
import { buildsHref } from '../builds/address.ts';
import { BuildNotices } from '../builds/build-notices.tsx';
import { useBuilds } from '../builds/use-builds.ts';
import { usePoll } from '../cantal/poll.ts';
import { ConnectionState } from '../client/connection-state.tsx';
import { nowOf, useLive } from '../client/live.ts';
import { Pill } from '../common/pill.tsx';
import { Tabs } from '../common/tabs.tsx';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { type AppTab, appHref, appTabs } from './address.ts';
import { SchedulerObstacle } from './app-button.tsx';
import { Conditions, MainButtons } from './app-header.tsx';
import { AppLog } from './app-log.tsx';
import { DataTab } from './data/data-tab.tsx';
import { JobsTab } from './jobs.tsx';
import { outdated, statusOf } from './overview/health.ts';
import { OverviewTab, type TabProps } from './overview/overview-tab.tsx';
import { ProcessesTab } from './processes.tsx';
import { ReleasesTab } from './releases.tsx';
import { SettingsTab } from './settings-tab.tsx';
import { Traffic } from './traffic.tsx';

/** The steps of an update take about this long. */
const everyMs = 1_000;
const usageEveryMs = 5_000;

const contents: Readonly<Record<AppTab, (props: TabProps) => ComponentChildren>> = {
  overview: OverviewTab,
  processes: ProcessesTab,
  logs: AppLog,
  metrics: ({ app }) => <Traffic app={app.name} />,
  releases: ReleasesTab,
  data: DataTab,
  jobs: JobsTab,
  settings: SettingsTab,
};
const tabs = Object.keys(appTabs) as readonly AppTab[];

/** One app: /apps/NAME/TAB, or /app?name=NAME. */
export function AppPage({ place: { params } }: PageProps) {
  const name = params.get('name') ?? '';
  // Links from before the tabs name a chart only by its parameters.
  const usual = ['metric', 'window', 'from'].some((key) => params.has(key)) ? 'metrics' : 'overview';
  const tab = tabs.find((each) => each === params.get('tab')) ?? (location.pathname === '/app' ? usual : 'overview');
  useEffect(() => {
    document.title = `${name || 'App'} · ${appTabs[tab]} · Stellwerk`;
  }, [name, tab]);
  return appNamePattern.test(name) ? <App key={name} name={name} tab={tab} /> : <NoSuchApp name={name} />;
}

function App({ name, tab }: { name: string; tab: AppTab }) {
  const live = useLive();
  const [{ overview }, now, Content] = [live, nowOf(live), contents[tab]];
  const { value: app, problem, missing } = usePoll('GET /v1/apps/:app', everyMs, { params: { app: name } });
  const measured = usePoll('GET /v1/apps/:app/usage', usageEveryMs, app && !missing ? { params: { app: name } } : null);
  const builds = useBuilds(name);
  if (missing) return <NoSuchApp name={name} hasBuilds={builds.builds.length > 0} />;
  const usage = measured.problem === null ? measured.value : null;
  const isCurrent = problem === null && live.connection.kind === 'live';
  const health = app && overview && (isCurrent ? statusOf(app, overview, usage) : outdated);
  return (
    <SchedulerObstacle.Provider value={overview?.leaderId ? null : 'The cluster has no leader at the moment'}>
      <header class="top app-top">
        <div class="app-title">
          <h1>{name}</h1>
          {health && <Pill tone={health.tone}>{health.text}</Pill>}
          {app?.urls[0] && (
            <p>
              <Address url={app.urls[0]} />
            </p>
          )}
        </div>
        {app && overview && <MainButtons app={app} />}
        <ConnectionState live={live} />
        <Tabs
          label="Tabs of the app"
          tabs={tabs.map((each) => ({ title: appTabs[each], href: appHref(name, each), isCurrent: each === tab }))}
        />
      </header>
      <main>
        {problem !== null && <p class="notice bad">This page is not up to date: {problem}</p>}
        {!health && problem === null && <p class="muted">Loading…</p>}
        {app && overview && health && (
          <>
            <Conditions app={app} now={now} />
            <Operations app={name} now={now} />
            <BuildNotices list={builds} apps={[app]} only={name} now={now} />
            <Content {...{ app, overview, usage, health, builds, now }} />
          </>
        )}
      </main>
    </SchedulerObstacle.Provider>
  );
}

function NoSuchApp({ name, hasBuilds = false }: { name: string; hasBuilds?: boolean }) {
  return (
    <main class="empty">
      <h1>There is no app “{name}”</h1>
      {hasBuilds && (
        <p>
          It has <Link href={buildsHref(name)}>builds</Link>, but no release.
        </p>
      )}
      <Link href="/apps">All apps</Link>
    </main>
  );
}
