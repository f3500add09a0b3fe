import './apps.css';
import type { AllUsageView, AppsView, AppView, UsageView } from '../../../src/apps/model/api.ts';
import { busiestOf, readyText, totalReadyText } from '../../../src/apps/model/process-text.ts';
import { Frame } from '../cantal/frame.tsx';
import { usePoll } from '../cantal/poll.ts';
import type { PageProps } from '../lazy-page.tsx';
import { Link } from '../link.tsx';
import { setParams } from '../place.ts';
import { appHref } from './address.ts';
import { Headline, Warnings } from './headline.tsx';
import { LastRun, NextRun } from './jobs.tsx';
import { hostsOf, stateOf, trafficOf } from './words.ts';

const everyMs = 3_000;
const usageEveryMs = 15_000;
/** With more apps than this, each healthy one gets a single line, and the others come first. */
const mostDetailed = 5;

export function AppsPage({ place }: PageProps) {
  const { value, problem } = usePoll<AppsView>('/v1/apps', everyMs);
  const usage = usePoll<AllUsageView>('/v1/usage?traffic', usageEveryMs).value?.apps ?? {};
  return (
    <Frame title="Apps" of={value?.domain ?? ''} problem={problem}>
      {value !== null &&
        (value.apps.length === 0 ? (
          <NoApps />
        ) : (
          <AppList apps={value.apps} usage={usage} filter={place.params.get('q') ?? ''} />
        ))}
    </Frame>
  );
}

function AppList({ apps, usage, filter }: { apps: readonly AppView[]; usage: AllUsageView['apps']; filter: string }) {
  const shown = apps.filter(({ name, urls }) => [name, ...urls].join(' ').includes(filter.trim().toLowerCase()));
  const brief = new Set(shown.length > mostDetailed ? shown.filter(isHealthy) : []);
  return (
    <section aria-label="Apps">
      <div class="bar">
        <h2>
          {shown.length < apps.length && `${shown.length} of `}
          {apps.length === 1 ? '1 app' : `${apps.length} apps`}
        </h2>
        <input
          type="search"
          placeholder="Filter: name or domain"
          aria-label="Filter apps"
          value={filter}
          onInput={(event) => setParams({ q: event.currentTarget.value })}
        />
      </div>
      {shown.map((app) => !brief.has(app) && <AppEntry key={app.name} app={app} usage={usage[app.name]} />)}
      {[...brief].map((app) => (
        <BriefEntry key={app.name} app={app} usage={usage[app.name]} />
      ))}
      {shown.length === 0 && <p class="muted">No app matches the filter.</p>}
    </section>
  );
}

interface EntryProps {
  readonly app: AppView;
  readonly usage: UsageView | undefined;
}

function isHealthy(app: AppView): boolean {
  return stateOf(app).tone === 'good' && app.warnings.length === 0 && !app.jobs.some(({ last }) => last?.ok === false);
}

function BriefEntry({ app, usage }: EntryProps) {
  return (
    <article class="app-entry brief" aria-label={app.name}>
      <h3>
        <Link href={appHref(app.name)}>{app.name}</Link>
      </h3>
      <Headline app={app} now={Date.now()} />
      <p class="muted">{[totalReadyText(app), trafficOf(busiestOf(usage))].filter(Boolean).join(' · ')}</p>
    </article>
  );
}

function AppEntry({ app, usage }: EntryProps) {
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
            <span class="muted">{trafficOf(usage?.processes[process.name])}</span>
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
