import { otherSites } from '../../../src/apps/model/app-sites.ts';
import '../cantal/cantal.css';
import '../verwalter/roles/roles.css';
import './apps.css';
import { useEffect, useState } from 'preact/hooks';
import type { AppView, UsageView } from '../../../src/apps/model/api.ts';
import { appNamePattern } from '../../../src/apps/model/names.ts';
import { usePoll } from '../cantal/poll.ts';
import type { Overview } from '../client/api.ts';
import { ConnectionState } from '../client/connection-state.tsx';
import { nowOf, useLive } from '../client/live.ts';
import { Problems } from '../cluster/problems.tsx';
import { Timeline } from '../events/timeline.tsx';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { Moment } from '../verwalter/roles/moment.tsx';
import { ActingContext, PressedList } from '../verwalter/roles/press-button.tsx';
import { AppButton } from './app-button.tsx';
import { AppLog } from './app-log.tsx';
import { Certificates } from './certificates.tsx';
import { Headline, Warnings } from './headline.tsx';
import { Instances, Unplaced } from './instances.tsx';
import { JobRuns, Jobs } from './jobs.tsx';
import { problemsOf } from './problems.ts';
import { Processes } from './processes.tsx';
import { Releases } from './releases.tsx';
import { Traffic } from './traffic.tsx';
import { Update } from './update.tsx';
import { Variables } from './variables.tsx';
import { Volumes } from './volumes.tsx';

/** The steps of an update take about this long. */
const everyMs = 1_000;
const usageEveryMs = 5_000;

/** One app: ?name=APP. */
export function AppPage({ place }: PageProps) {
  const name = place.params.get('name') ?? '';
  const live = useLive();
  const { overview } = live;
  useEffect(() => {
    document.title = `${name || 'App'} · Stellwerk`;
  }, [name, overview === null]);
  return (
    <ActingContext.Provider value={{ leader: overview?.leaderId ?? null }}>
      <header class="top host">
        <div class="brand">
          <h1>{name || 'App'}</h1>
          <p class="muted">app</p>
        </div>
        <ConnectionState live={live} />
      </header>
      <main class={overview === null ? 'empty' : live.connection.kind === 'live' ? undefined : 'stale'}>
        {overview !== null &&
          (appNamePattern.test(name) ? (
            <App key={name} name={name} overview={overview} now={nowOf(live)} />
          ) : (
            <NoSuchApp name={name} />
          ))}
      </main>
      <PressedList />
    </ActingContext.Provider>
  );
}

function App({ name, overview, now }: { name: string; overview: Overview; now: number }) {
  const { value: app, problem, missing } = usePoll<AppView>(`/v1/apps/${name}`, everyMs);
  if (missing) return <NoSuchApp name={name} />;
  return (
    <>
      {problem !== null && <p class="notice bad">This page is not up to date: {problem}</p>}
      {app !== null && <Sections app={app} overview={overview} now={now} />}
    </>
  );
}

function Sections({ app, overview, now }: { app: AppView; overview: Overview; now: number }) {
  const usage = usePoll<UsageView>(`/v1/apps/${app.name}/usage`, usageEveryMs).value;
  const [update] = app.updates;
  const problems = problemsOf(app.name, overview.problems);
  return (
    <>
      {problems.length > 0 && <Problems problems={problems} overview={overview} now={now} />}
      <section class="role-head" aria-label="State">
        <Headline app={app} problems={problems} now={now} />
        <Stop app={app} now={now} />
        {app.urls.length > 0 && !app.stopped && <Pause app={app} now={now} />}
        <Lock app={app} now={now} />
        <Sites app={app} />
        <Warnings app={app} />
      </section>
      {app.processes
        .filter(({ lacksVolume }) => !lacksVolume)
        .map((process) => (
          <Unplaced
            key={process.name}
            process={process}
            peakBytes={usage?.processes[process.name]?.peakMemoryBytes ?? null}
          />
        ))}
      {/* The green steps of a finished update would contradict the problem. */}
      {update !== undefined && (update.outcome !== 'done' || problems.length === 0) && (
        <Update update={update} now={now} />
      )}
      <Processes app={app} usage={usage} />
      <Traffic app={app.name} />
      <Timeline app={app.name} />
      <Releases app={app} now={now} />
      <Instances app={app} now={now} />
      <Variables app={app} now={now} />
      <Jobs app={app} now={now} />
      <JobRuns app={app} now={now} />
      <Volumes app={app} now={now} />
      <Certificates certificates={app.certificates} now={now} />
      {(app.processes.length + app.jobs.length > 0 || update?.failure) && <AppLog app={app.name} />}
    </>
  );
}

function Stop({ app: { name, stopped, release }, now }: { app: AppView; now: number }) {
  if (stopped === undefined && release === null) return null;
  return (
    <div class="inline app-pause">
      {stopped === undefined ? (
        <AppButton
          app={name}
          action={{ action: 'stop' }}
          title="Stop app"
          subject={name}
          confirm={`Stop ${name}? Its processes and jobs end, and all requests get status 503 until you start it. Its volumes stay. Other written files are lost as at a restart.`}
        />
      ) : (
        <>
          <span>
            Stopped by {stopped.by} <Moment ms={stopped.since} now={now} />
          </span>
          <AppButton app={name} action={{ action: 'start' }} title="Start app" subject={name} kind="primary" />
        </>
      )}
    </div>
  );
}

function Sites({ app: { name, sites } }: { app: AppView }) {
  if (sites === undefined) return null;
  return (
    <p class="muted">
      This page and its buttons concern only the site {sites.here}. {name} is also deployed to{' '}
      {otherSites(sites).join(' and ')}.
    </p>
  );
}

function Lock({ app: { name, lock }, now }: { app: AppView; now: number }) {
  if (lock === undefined) return null;
  return (
    <div class="inline app-pause">
      <span>
        Deployments locked by {lock.by} <Moment ms={lock.since} now={now} />: {lock.reason}
      </span>
      <AppButton app={name} action={{ action: 'unlock' }} title="Unlock" subject={name} kind="primary" />
    </div>
  );
}

function Pause({ app: { name, paused }, now }: { app: AppView; now: number }) {
  const [message, setMessage] = useState('');
  if (paused !== null)
    return (
      <div class="inline app-pause">
        <span>
          Paused <Moment ms={paused.since} now={now} />
          {paused.message !== '' && `: ${paused.message}`}
        </span>
        <AppButton app={name} action={{ action: 'resume' }} title="Resume" subject={name} kind="primary" />
      </div>
    );
  return (
    <form class="inline app-pause">
      <input
        type="text"
        aria-label="Message for visitors"
        placeholder="Message for visitors"
        value={message}
        onInput={(event) => setMessage(event.currentTarget.value)}
      />
      <AppButton
        app={name}
        action={{ action: 'pause', ...(message !== '' && { message }) }}
        title="Pause"
        subject={name}
        confirm={`Pause ${name}? All requests get status 503 until you resume it. Its programs keep running.`}
        submits
      />
    </form>
  );
}

function NoSuchApp({ name }: { name: string }) {
  return (
    <section>
      <h2>There is no app “{name}”</h2>
      <Link href="/apps">All apps</Link>
    </section>
  );
}
