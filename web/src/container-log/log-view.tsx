import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { LogAnswer, LogLine } from '../../../src/apps/model/logs.ts';
import { appOfSandbox } from '../../../src/apps/model/names.ts';
import { ConnectionState } from '../client/connection-state.tsx';
import { plainText } from '../common/plain-text.ts';
import { PeriodFields, periodOf } from '../events/period-fields.tsx';
import { setParams, usePlace } from '../navigation/place.ts';
import { Choice } from './choice.tsx';
import { levelsOf } from './levels.ts';
import { Lines, Notes, shortName } from './lines.tsx';
import { useCheckPattern } from './use-checks.ts';
import { useLog } from './use-log.ts';
import { type AskedSearch, isSearch, useSearch } from './use-search.ts';

interface Props {
  /** SANDBOX[/PROCESS[.N]] */
  readonly name: string;
  /** Without a search, it shows only so many lines until the user asks for more. */
  readonly shownAtFirst?: number;
  readonly release?: string | null;
  /** The log of the routers instead of the output. */
  readonly showsRequests?: boolean;
  /** Further fields that select lines. */
  readonly filters?: ComponentChildren;
  /** Links to related pages. */
  readonly children?: ComponentChildren;
}

/** Follows and searches output. The URL has the selection: ?host=HOST&q=TEXT&regex=1&since=MS&until=MS&checks=1&level=error&raw=1. */
export function LogView(props: Props) {
  const app = appOfSandbox(props.name.split('/')[0] ?? '');
  const checks = useCheckPattern(app);
  return checks === undefined ? (
    <section aria-busy="true" />
  ) : (
    <Log {...props} app={app} checks={props.showsRequests ? null : checks} />
  );
}

function Log(props: Props & Readonly<Record<'app' | 'checks', string | null>>) {
  const { name, release = null, showsRequests = false, shownAtFirst, filters, children, app, checks } = props;
  const { params } = usePlace();
  const asked: AskedSearch = {
    name,
    host: params.get('host'),
    release,
    requests: showsRequests,
    hidden: params.has('checks') ? null : checks,
    text: params.get('q') ?? '',
    isRegex: params.has('regex'),
    ...periodOf(params),
  };
  const { hidden, text, isRegex, since, until } = asked;
  const live = useLog(asked);
  const searched = useSearch(asked, live);
  const [limit, setLimit] = useState(shownAtFirst);
  /** The frozen lines while following is paused; null while following. */
  const [held, setHeld] = useState<readonly LogLine[] | null>(null);
  useEffect(() => setHeld(null), [name, release, showsRequests]);
  // A regular expression in a link could block the browser, so only the hosts run it.
  const canFollow = until === null && !(isRegex && text !== '');
  const recent = canFollow ? (held ?? live.lines) : null;
  const answer = searched?.answer ?? null;
  const loaded = useMemo(() => joined(answer, recent, asked), [answer, recent, text, since]);
  const levels = useMemo(() => levelsOf(loaded ?? [], showsRequests), [loaded]);
  const level = (['error', 'warning'] as const).find((each) => each === params.get('level'));
  const all = useMemo(
    () => (loaded && level ? loaded.filter((line) => [level, 'error'].includes(levels.get(line) ?? '')) : loaded),
    [loaded, level],
  );
  const isRaw = params.has('raw');
  const isSearching = searched !== null && answer === null && searched.problem === null;
  const isCut = limit !== undefined && !isSearch(asked) && (all?.length ?? 0) > limit;
  const shown = useMemo(() => (all && isCut ? all.slice(-limit) : all), [all, isCut]);
  return (
    <section aria-label="Log" class="container-log">
      <div class="filters">
        {filters}
        <Choice
          title="Level"
          name="level"
          value={level ?? ''}
          options={[
            ['', 'All'],
            ['warning', showsRequests ? 'Status 4xx and 5xx' : 'Warnings and errors'],
            ['error', showsRequests ? 'Status 5xx' : 'Errors'],
          ]}
        />
        <label class="wide-field">
          Search in the lines
          <input type="search" value={text} onInput={(event) => setParams({ q: event.currentTarget.value })} />
        </label>
        <PeriodFields since={since} until={until}>
          <label class="tick">
            <input type="checkbox" checked={isRegex} onChange={() => setParams({ regex: isRegex ? null : '1' })} />
            Regular expression
          </label>
        </PeriodFields>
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
        {checks !== null && (
          <label>
            <input
              type="checkbox"
              checked={hidden === null}
              onChange={() => {
                setHeld(null);
                setParams({ checks: hidden === null ? null : '1' });
              }}
            />{' '}
            Show health checks
          </label>
        )}
        {(isRaw || shown?.some((line) => line.text.startsWith('{'))) && (
          <label>
            <input type="checkbox" checked={isRaw} onChange={() => setParams({ raw: isRaw ? null : '1' })} /> Raw JSON
          </label>
        )}
        {children}
        {isCut && (
          <button type="button" onClick={() => setLimit(undefined)}>
            Show older lines
          </button>
        )}
        <p class="muted" role="status">
          {isSearching ? 'Searching…' : shown && countText(shown.length, isSearch(asked))}
          {!isSearching && level && loaded && ` among the last ${loaded.length}`}
        </p>
      </div>
      <ConnectionState live={live} problem={live.problem} />
      {live.problem === null && searched?.problem && <p class="log-note trouble">{searched.problem}</p>}
      <Notes notes={answer?.notes ?? live.notes} />
      {answer?.more && !isCut && <Older lines={answer.lines} />}
      {shown !== null && (
        <Lines
          lines={shown}
          levels={levels}
          isRaw={isRaw}
          follows={held === null}
          onLeaveEnd={() => canFollow && setHeld(live.lines ?? [])}
          nameOf={app === null ? String : shortName}
        />
      )}
    </section>
  );
}

function countText(count: number, isMatch: boolean): string {
  return `${count} ${isMatch ? 'matching ' : ''}${count === 1 ? 'line' : 'lines'}`;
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
  return [...found, ...recent.filter((line) => isNew(line) && plainText(line.text).toLowerCase().includes(wanted))];
}
