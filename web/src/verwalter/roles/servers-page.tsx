import type { Answer } from '../../../../src/http/endpoint.ts';
import { peerFacts } from '../../cantal/peer-facts.ts';
import { usePoll } from '../../cantal/poll.ts';
import type { Overview } from '../../client/api.ts';
import { useLive } from '../../client/live.ts';
import { formatDuration, unknown } from '../../common/format.ts';
import { Mark, type Tone } from '../../common/mark.tsx';
import { hostHref, sameOn } from '../../navigation/host-href.ts';
import type { PageProps } from '../../navigation/lazy-page.tsx';
import { Link } from '../../navigation/link.tsx';
import { setParams } from '../../navigation/place.ts';
import { Frame } from './frame.tsx';
import { type ServerRow, serverRows } from './servers.ts';
import { matcher } from './services.ts';

const everyMs = 5_000;
const tones: Readonly<Record<string, Tone>> = { alive: 'good', suspect: 'warn', dead: 'bad' };

/** Lists all nodes of the cluster, including this one. */
export function ServersPage({ place }: PageProps) {
  const live = useLive();
  const { value } = usePoll('GET /v1/peers', everyMs);
  const filter = place.params.get('q') ?? '';
  return (
    <Frame title="Members" live={live}>
      {(overview, now) => <Servers overview={overview} peers={value} now={now} filter={filter} />}
    </Frame>
  );
}

function Servers({
  overview,
  peers,
  now,
  filter,
}: {
  overview: Overview;
  peers: Answer<'GET /v1/peers'> | null;
  now: number;
  filter: string;
}) {
  const all = serverRows(overview, peerFacts(peers, null, now), peers?.self.name ?? null);
  const fits = matcher(filter);
  const rows = all.filter(({ id, hostname, name, addr }) => [id, hostname, name ?? '', addr].some(fits));
  return (
    <section aria-label="Hosts">
      <div class="bar">
        <h2>{rows.length === all.length ? all.length : `${rows.length} of ${all.length}`} hosts</h2>
        <input
          type="search"
          placeholder="Part of an id, name, address"
          aria-label="Filter hosts"
          value={filter}
          onInput={(event) => setParams({ q: event.currentTarget.value })}
        />
      </div>
      <table class="cards servers">
        <thead>
          <tr>
            <th scope="col">Hostname</th>
            <th scope="col">State</th>
            <th scope="col">Name</th>
            <th scope="col">Address</th>
            <th scope="col">Id</th>
            <th scope="col" class="number">
              Known for
            </th>
            <th scope="col" class="number">
              Last report
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Row key={row.id} row={row} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Row({ row }: { row: ServerRow }) {
  const { id, hostname, name, addr, liveness, leads, own, knownForMs, lastReportAgoMs } = row;
  const there = (text: string) => (own ? text : <a href={sameOn(row)}>{text}</a>);
  return (
    <tr>
      <th scope="row">
        {own ? <Link href="/local/status">{hostname}</Link> : <a href={hostHref(row)}>{hostname}</a>}
        {leads && <span class="badge leader">leader</span>}
        {own && <span class="badge">this page</span>}
      </th>
      <td data-label="State">
        <Mark tone={tones[liveness] ?? 'idle'} />
        {liveness}
      </td>
      <td data-label="Name">{name === null ? unknown : there(name)}</td>
      <td data-label="Address" class="mono">
        {there(addr)}
      </td>
      <td data-label="Id" class="mono id" title={id}>
        {there(id)}
      </td>
      <td data-label="Known for" class="number">
        {knownForMs === null ? unknown : formatDuration(knownForMs)}
      </td>
      <td data-label="Last report" class="number">
        {own ? 'now' : lastReportAgoMs === null ? 'never' : `${formatDuration(lastReportAgoMs)} ago`}
      </td>
    </tr>
  );
}
