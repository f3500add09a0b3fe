import './apps.css';
import type { AppsView, AppView, UsageView } from '../../../src/apps/model/api.ts';
import { readyText } from '../../../src/apps/model/process-text.ts';
import { Frame } from '../cantal/frame.tsx';
import { usePoll } from '../cantal/poll.ts';
import type { PageProps } from '../lazy-page.tsx';
import { Link } from '../link.tsx';
import { setParams } from '../place.ts';
import { appHref } from './address.ts';
import { Headline, Warnings } from './headline.tsx';
import { LastRun, NextRun } from './jobs.tsx';
import { hostsOf, trafficOf } from './words.ts';

const everyMs = 3_000;
const usageEveryMs = 15_000;
/** The traffic of each app costs a query to all hosts. */
const mostMeasured = 12;

export function AppsPage({ place }: PageProps) {
  const { value, problem } = usePoll<AppsView>('/v1/apps', everyMs);
  return (
    <Frame title="Apps" of={value?.domain ?? ''} problem={problem}>
      {value !== null &&
        (value.apps.length === 0 ? <NoApps /> : <AppList apps={value.apps} filter={place.params.get('q') ?? ''} />)}
    </Frame>
  );
}

function AppList({ apps, filter }: { apps: readonly AppView[]; filter: string }) {
  const shown = apps.filter(({ name, urls }) => [name, ...urls].join(' ').includes(filter.trim().toLowerCase()));
  return (
    <section aria-label="Apps">
      <div class="bar">
        <h2>
          {shown.length < apps.length && `${shown.length} of `}
          {apps.length === 1 ? '1 app' : `${apps.length} apps`}
        </h2>
        {shown.length > mostMeasured && <p class="muted">Requests are shown for the first {mostMeasured}.</p>}
        <input
          type="search"
          placeholder="Filter: name or domain"
          aria-label="Filter apps"
          value={filter}
          onInput={(event) => setParams({ q: event.currentTarget.value })}
        />
      </div>
      {shown.map((app, index) => (
        <AppEntry key={app.name} app={app} isMeasured={index < mostMeasured} />
      ))}
      {shown.length === 0 && <p class="muted">No app matches the filter.</p>}
    </section>
  );
}

function AppEntry({ app, isMeasured }: { app: AppView; isMeasured: boolean }) {
  const usage = usePoll<UsageView>(isMeasured ? `/v1/apps/${app.name}/usage` : null, usageEveryMs).value;
  const now = Date.now();
  return (
    <article class="app-entry" aria-label={app.name}>
      <h3>
        <Link href={appHref(app.name)}>{app.name}</Link>
      </h3>
      <div>
        <Headline app={app} now={now} />
        {app.processes.map((process) => (
          <p key={process.name} class="app-line">
            <b>{process.name}</b>
            <span class={process.ready < process.wanted ? 'count missing' : undefined}>{readyText(process)}</span>
            <span>{hostsOf(process.instances)}</span>
            <span class="muted">{isMeasured && trafficOf(usage?.processes[process.name])}</span>
          </p>
        ))}
        {app.jobs.map((job) => (
          <p key={job.name} class="app-line">
            <b>{job.name}</b>
            <span>job</span>
            <LastRun job={job} now={now} />
            <span class="muted">
              next run: <NextRun job={job} now={now} />
            </span>
          </p>
        ))}
        <Warnings app={app} />
      </div>
    </article>
  );
}

function NoApps() {
  return (
    <section class="no-apps">
      <h2>No app is deployed</h2>
      <ol>
        <li>
          Once, as root on a host: prepare it for apps and add your public SSH key.
          <pre>{'stellwerk setup --domain DOMAIN\nstellwerk allow NAME KEY.pub'}</pre>
        </li>
        <li>
          In a project folder that has a <code>vagga.yaml</code> or an <code>index.html</code>:
          <pre>stellwerk deploy --to ssh://deploy@HOST</pre>
        </li>
      </ol>
      <p class="muted">
        Services of your own scheduler are listed under <Link href="/roles">Roles</Link>.
      </p>
    </section>
  );
}
