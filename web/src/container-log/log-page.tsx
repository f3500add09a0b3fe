import { useMemo, useState } from 'preact/hooks';
import type { LogAnswer, LogLine } from '../../../src/agent/logs/api.ts';
import { appOfSandbox } from '../../../src/apps/model/names.ts';
import { appHref } from '../apps/address.ts';
import { Frame } from '../cantal/frame.tsx';
import { PeriodFields, periodOf } from '../events/period-fields.tsx';
import type { PageProps } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { setParams } from '../navigation/place.ts';
import { containerMetricsHref } from './address.ts';
import { Lines, Notes, shortName } from './lines.tsx';
import { useLog } from './use-log.ts';
import { type AskedSearch, useSearch } from './use-search.ts';

/** Container output: ?name=SANDBOX[/PROCESS[.N]]&host=HOST&q=TEXT&regex=1&since=MS&until=MS. The default is all hosts. */
export function ContainerLogPage({ place: { params } }: PageProps) {
  const asked: AskedSearch = {
    name: params.get('name') ?? '',
    host: params.get('host'),
    text: params.get('q') ?? '',
    isRegex: params.has('regex'),
    ...periodOf(params),
  };
  const { name, host, text, isRegex, since, until } = asked;
  const live = useLog({ name, host });
  const searched = useSearch(asked);
  /** The frozen lines while following is paused; null while following. */
  const [held, setHeld] = useState<readonly LogLine[] | null>(null);
  // A regular expression in a link could block the browser, so only the hosts run it.
  const canFollow = until === null && !(isRegex && text !== '');
  const recent = canFollow ? (held ?? live.lines) : null;
  const answer = searched?.answer ?? null;
  const shown = useMemo(() => joined(answer, recent, asked), [answer, recent, text, since]);
  const isSearching = searched !== null && answer === null && searched.problem === null;
  const sandbox = name.split('/')[0] ?? '';
  const app = appOfSandbox(sandbox);
  const widened = (to: string): string => {
    const query = new URLSearchParams(params);
    query.set('name', to);
    query.delete('host');
    return `/container-log?${query}`;
  };
  return (
    <Frame
      title="Output"
      of={`${name}${host === null ? ', all hosts' : ` on ${host}`}`}
      connection={live.connection}
      problem={live.problem}
    >
      <section aria-labelledby="output-title" class="container-log">
        <div class="bar">
          <h2 id="output-title">{name}</h2>
          <p class="muted" role="status">
            {isSearching ? 'Searching…' : countText(shown?.length ?? 0, searched !== null)}
          </p>
        </div>
        <div class="filters">
          <label class="wide-field">
            Search in the lines
            <input type="search" value={text} onInput={(event) => setParams({ q: event.currentTarget.value })} />
          </label>
          <PeriodFields since={since} until={until} />
          <label class="tick">
            <input type="checkbox" checked={isRegex} onChange={() => setParams({ regex: isRegex ? null : '1' })} />
            Regular expression
          </label>
        </div>
        <div class="buttons log-ways">
          <button
            type="button"
            aria-pressed={canFollow && held === null}
            onClick={() => {
              setHeld(canFollow && held === null ? (live.lines ?? []) : null);
              if (!canFollow) setParams({ since: null, until: null, regex: null });
            }}
          >
            Follow
          </button>
          {host !== null && <Link href={widened(name)}>all hosts</Link>}
          {name !== sandbox && <Link href={widened(sandbox)}>all of {app ?? sandbox}</Link>}
          {app !== null && <Link href={appHref(app)}>page of the app</Link>}
          <Link href={containerMetricsHref(name, host)}>metrics</Link>
        </div>
        {live.problem === null && searched?.problem && <p class="log-note trouble">{searched.problem}</p>}
        <Notes notes={answer?.notes ?? live.notes} />
        {answer?.more && <Older lines={answer.lines} />}
        {shown !== null && <Lines lines={shown} follows={held === null} nameOf={app === null ? String : shortName} />}
      </section>
    </Frame>
  );
}

function countText(count: number, isSearch: boolean): string {
  return `${count} ${isSearch ? 'matching ' : ''}${count === 1 ? 'line' : 'lines'}`;
}

function Older({ lines: [first] }: { lines: readonly LogLine[] }) {
  return (
    <p class="log-note">
      Older lines match too.{' '}
      {first?.time != null && (
        <button type="button" class="press" onClick={() => setParams({ until: `${first.time}` })}>
          Show older lines
        </button>
      )}
    </p>
  );
}

/** The result of the search, followed by the matching lines that have arrived since. */
function joined(answer: LogAnswer | null, recent: readonly LogLine[] | null, { text, since }: AskedSearch) {
  if (recent === null || (answer === null && text === '' && since === null)) return answer?.lines ?? recent;
  const found = answer?.lines ?? [];
  const keyOf = ({ host, instance }: LogLine): string => `${host} ${instance}`;
  const newest = new Map(found.map((line) => [keyOf(line), line.time ?? Number.POSITIVE_INFINITY]));
  const from = answer?.more ? (found[0]?.time ?? 0) : (since ?? 0) - 1;
  const wanted = text.toLowerCase();
  const isNew = (line: LogLine): boolean => (line.time ?? 0) > (newest.get(keyOf(line)) ?? from);
  return [...found, ...recent.filter((line) => isNew(line) && line.text.toLowerCase().includes(wanted))];
}
