import { maxEvents, usualEvents } from '../../../src/agent/events/api.ts';
import { usePoll } from '../cantal/poll.ts';
import { Page } from '../common/page.tsx';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { setParams } from '../navigation/place.ts';
import { eventsQuery } from './address.ts';
import { EventList } from './event-list.tsx';
import { PeriodFields, periodOf } from './period-fields.tsx';
import { eventsEveryMs } from './timeline.tsx';

const namesEveryMs = 60_000;

/** The timeline: ?app=APP&host=HOST&since=MS&until=MS&limit=N. */
export function EventsPage({ place: { params } }: PageProps) {
  const [app, host] = [params.get('app'), params.get('host')];
  const period = periodOf(params);
  const limit = Math.min(maxEvents, Math.max(1, Math.trunc(Number(params.get('limit'))) || usualEvents));
  const { value, problem } = usePoll('GET /v1/events', eventsEveryMs, {
    query: eventsQuery({ app, host, ...period, limit }),
  });
  const known = usePoll('GET /v1/apps', namesEveryMs, { query: { only: '' } }).value;
  const events = value?.events ?? [];
  const apps = [...(known?.names ?? []), ...events.map((event) => event.app)];
  const hosts = [...Object.keys(known?.architectures ?? {}), ...events.map((event) => event.host)];
  const older = limit < maxEvents ? { limit: `${2 * limit}` } : { until: `${events[0]?.at}`, limit: null };
  return (
    <Page title="Events" of={[app, host].filter(Boolean).join(' on ') || 'all apps and hosts'} problem={problem}>
      <section aria-label="Events">
        <div class="filters">
          <Choice name="app" title="App" chosen={app} names={apps} />
          <Choice name="host" title="Host" chosen={host} names={hosts} />
          <PeriodFields {...period} />
          {(app ?? host ?? period.since ?? period.until) !== null && <Link href="/events">All events</Link>}
        </div>
        {value !== null && <EventList answer={value} app={app} />}
        {value?.more && (
          <button type="button" class="press event-older" onClick={() => setParams(older)}>
            Older events
          </button>
        )}
      </section>
    </Page>
  );
}

interface ChoiceProps {
  readonly name: string;
  readonly title: string;
  readonly chosen: string | null;
  readonly names: readonly (string | null)[];
}

function Choice({ name, title, chosen, names }: ChoiceProps) {
  const all = [...new Set([chosen, ...names])].filter((each) => each !== null).sort();
  return (
    <label>
      {title}
      <select value={chosen ?? ''} onChange={(event) => setParams({ [name]: event.currentTarget.value })}>
        <option value="">all</option>
        {all.map((each) => (
          <option key={each}>{each}</option>
        ))}
      </select>
    </label>
  );
}
