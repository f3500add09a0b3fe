import { useState } from 'preact/hooks';
import type { Overview, Problem } from '../client/api.ts';
import { formatAge } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { hostHref } from '../navigation/host-href.ts';
import { Link } from '../navigation/link.tsx';
import { pagesOf } from './problem-page.ts';

/** More are shown on request. */
const shownAtFirst = 5;
const tones: Readonly<Record<Problem['severity'], Tone>> = { critical: 'bad', error: 'bad', warning: 'warn' };

interface Props {
  readonly problems: readonly Problem[];
  readonly overview: Overview;
  readonly now: number;
}

/** Problems as in GET /v1/problems and `stellwerk status`. */
export function Problems({ problems, overview, now }: Props) {
  const [all, setAll] = useState(false);
  const shown = all ? problems : problems.slice(0, shownAtFirst);
  return (
    <section aria-labelledby="problems-title" class="problems">
      <div class="bar">
        <h2 id="problems-title">Problems</h2>
        <p class="muted" role="status">
          {problems.length === 0 ? (
            <>
              <Mark tone="good" />
              none
            </>
          ) : (
            problems.length
          )}
        </p>
      </div>
      {shown.length > 0 && (
        <ul>
          {shown.map((problem) => (
            <Entry
              key={[problem.kind, problem.host, problem.since, problem.message].join(' ')}
              problem={problem}
              overview={overview}
              now={now}
            />
          ))}
        </ul>
      )}
      {problems.length > shownAtFirst && (
        <button type="button" class="plain more" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? `Only the first ${shownAtFirst}` : `Show all ${problems.length}`}
        </button>
      )}
    </section>
  );
}

function Entry({ problem, overview, now }: { problem: Problem; overview: Overview; now: number }) {
  const { severity, message, host, since, output, advice, app = null, symptoms = [] } = problem;
  const here = location.pathname + location.search;
  const pages = pagesOf(problem, overview, hostHref).filter(({ href }) => href !== here);
  return (
    <li class={severity}>
      <p>
        <Mark tone={tones[severity]} />
        <span class="hidden">{severity}: </span>
        {host !== null && !message.split(/[^\w.-]+/).includes(host) && (
          <b>
            {host}
            {app !== null && ':'}{' '}
          </b>
        )}
        {message}
        {problem.silencedUntil !== undefined && <span class="badge">silenced</span>}
      </p>
      {output.length > 0 && <pre title="what it printed last">{output.join('\n')}</pre>}
      <p class="muted">
        <time dateTime={new Date(since).toISOString()} title={new Date(since).toLocaleString('en-GB')}>
          For {formatAge(since, now)}.
        </time>{' '}
        {advice}{' '}
        {pages.map(({ href, title }) => (
          <span key={href}>
            {href.startsWith('http') ? <a href={href}>{title}</a> : <Link href={href}>{title}</Link>}{' '}
          </span>
        ))}
      </p>
      {symptoms.length > 0 && (
        <details>
          <summary class="muted">{symptoms.length === 1 ? '1 effect' : `${symptoms.length} effects`}</summary>
          {symptoms.map((each, index) => (
            <p key={index}>
              {each.host !== null && <b>{each.host} </b>}
              {each.message}
            </p>
          ))}
        </details>
      )}
    </li>
  );
}
