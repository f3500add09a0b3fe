import './apps.css';
import type { AllUsageView, AppView, UsageView } from '../../../src/apps/model/api.ts';
import { hasFailed } from '../../../src/apps/model/job-view.ts';
import { busiestOf, readyText, shownTraffic, totalReadyText } from '../../../src/apps/model/process-text.ts';
import { usePoll } from '../cantal/poll.ts';
import type { Problem } from '../client/api.ts';
import { Link } from '../navigation/link.tsx';
import { setParams } from '../navigation/place.ts';
import { appHref } from './address.ts';
import { Headline, Warnings } from './headline.tsx';
import { LastRun, NextRun } from './jobs.tsx';
import { problemsOf } from './problems.ts';
import { hostsOf, stateOf, trafficOf } from './words.ts';

const usageEveryMs = 15_000;
/** With more apps than this, each healthy one gets a single line, and the others come first. */
const maxDetailed = 5;

interface Props {
  readonly apps: readonly AppView[];
  readonly problems: readonly Problem[];
  readonly filter: string;
  /** Further healthy apps are left to the page of apps. */
  readonly mostHealthy?: number;
}

export function AppList({ apps, problems, filter, mostHealthy = Number.POSITIVE_INFINITY }: Props) {
  const usage = usePoll<AllUsageView>('/v1/usage?traffic', usageEveryMs).value?.apps ?? {};
  const shown = apps
    .filter(({ name, urls }) => [name, ...urls].join(' ').includes(filter.trim().toLowerCase()))
    .map((app): EntryProps => ({ app, usage: usage[app.name], problems: problemsOf(app.name, problems) }));
  const brief = new Set(shown.length > maxDetailed ? shown.filter(isHealthy) : []);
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
      {shown.map((entry) => !brief.has(entry) && <AppEntry key={entry.app.name} {...entry} />)}
      {[...brief].slice(0, mostHealthy).map((entry) => (
        <BriefEntry key={entry.app.name} {...entry} />
      ))}
      {brief.size > mostHealthy && (
        <p>
          <Link href="/apps">All {apps.length} apps</Link>
        </p>
      )}
      {shown.length === 0 && <p class="muted">No app matches the filter.</p>}
    </section>
  );
}

interface EntryProps {
  readonly app: AppView;
  readonly usage: UsageView | undefined;
  readonly problems: readonly Problem[];
}

function isHealthy({ app, problems }: EntryProps): boolean {
  return stateOf(app, problems).tone === 'good' && app.warnings.length === 0 && !app.jobs.some(hasFailed);
}

function BriefEntry({ app, usage }: EntryProps) {
  return (
    <article class="app-entry brief" aria-label={app.name}>
      <h3>
        <Link href={appHref(app.name)}>{app.name}</Link>
      </h3>
      <Headline app={app} problems={[]} now={Date.now()} />
      <p class="muted">
        {[totalReadyText(app), trafficOf(busiestOf(shownTraffic(app, usage)))].filter(Boolean).join(' · ')}
      </p>
    </article>
  );
}

function AppEntry({ app, usage, problems }: EntryProps) {
  const now = Date.now();
  return (
    <article class="app-entry" aria-label={app.name}>
      <h3>
        <Link href={appHref(app.name)}>{app.name}</Link>
      </h3>
      <div>
        <Headline app={app} problems={problems} now={now} />
        {app.processes.map((process) => (
          <p key={process.name} class="app-line">
            <b>{process.name}</b>
            <span class={process.ready < process.wanted ? 'count missing' : undefined}>{readyText(process)}</span>
            <span>{hostsOf(process.instances)}</span>
            <span class="muted">{trafficOf(shownTraffic(app, usage)?.processes[process.name])}</span>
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

export function NoApps() {
  return (
    <section class="no-apps">
      <h2>No app is deployed</h2>
      <ol>
        <li>
          Once, on your computer: prepare the hosts for apps, and allow your SSH key.
          <pre>stellwerk setup root@HOST --domain DOMAIN</pre>
        </li>
        <li>
          In a folder with a Dockerfile, a Compose file, a <code>vagga.yaml</code> or an <code>index.html</code>:
          <pre>stellwerk deploy --to ssh://deploy@HOST</pre>
          For plain source code, <code>stellwerk init</code> writes the Dockerfile.
        </li>
      </ol>
      <p class="muted">
        Services of your own scheduler are listed under <Link href="/roles">Roles</Link>.
      </p>
    </section>
  );
}
