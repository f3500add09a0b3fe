import { usePoll } from '../cantal/poll.ts';
import { Link } from '../navigation/link.tsx';
import { eventsHref, eventsQuery, type Scope } from './address.ts';
import { EventList } from './event-list.tsx';

export const eventsEveryMs = 3_000;

/** A section with the latest events of an app, of a host or of the cluster. */
export function Timeline({ app = null, host = null, limit = 8 }: Scope & { readonly limit?: number }) {
  const { value, problem, missing } = usePoll('GET /v1/events', eventsEveryMs, {
    query: eventsQuery({ app, host, limit }),
  });
  if (missing) return null;
  return (
    <section aria-label="Events">
      <div class="bar">
        <h2>Events</h2>
        <Link href={eventsHref({ app, host })}>All events</Link>
      </div>
      {problem !== null && <p class="trouble">{problem}</p>}
      {value !== null && <EventList answer={value} app={app} />}
    </section>
  );
}
