import { visibleText } from '../../../src/base/visible-text.ts';
import type { Overview, Problem } from '../client/api.ts';
import { formatAge } from '../common/format.ts';
import { Pill } from '../common/pill.tsx';
import { ScrolledText } from '../common/scrolled-text.tsx';
import { hostHref } from '../navigation/host-href.ts';
import { lazyPage } from '../navigation/lazy-page.tsx';
import { Link } from '../navigation/link.tsx';
import { placeOf } from '../navigation/route.ts';
import { problemLines } from './problem-lines.ts';
import { Message, ProblemList } from './problem-list.tsx';
import { pagesOf } from './problem-page.ts';
import { toneOf } from './problem-text.ts';

interface Props {
  readonly problems: readonly Problem[];
  readonly overview: Overview;
  readonly now: number;
  readonly opensFirst?: boolean;
}

/** A page without problems needs none of its code. */
const Remedies = lazyPage<{ problems: readonly Problem[] }>(
  async () => (await import('./remedies.tsx')).Remedies,
  true,
);

/** The problems of GET /v1/problems and `stellwerk status`. */
export function Problems({ problems, overview, now, opensFirst = false }: Props) {
  const count = problemLines(problems).length;
  return (
    <section aria-labelledby="problems-title" class="problems">
      <div class="bar">
        <h2 id="problems-title">Problems</h2>
        <p role="status">
          <Pill tone={count === 0 ? 'good' : toneOf(problems)}>{count || 'none'}</Pill>
        </p>
      </div>
      {count > 0 && (
        <ProblemList
          problems={problems}
          now={now}
          opensFirst={opensFirst}
          details={(problem) => <Details problem={problem} overview={overview} now={now} />}
          footer={(all) => <Remedies problems={all} />}
        />
      )}
    </section>
  );
}

function Details({ problem, overview, now }: { problem: Problem; overview: Overview; now: number }) {
  const { since, returnedAt = since, output, advice, silencedUntil, symptoms = [] } = problem;
  const { path, params } = placeOf(location);
  const pages = pagesOf(problem, overview, hostHref).filter(({ href }) => href !== `${path}?${params}`);
  return (
    <>
      {output.length > 0 && <ScrolledText>{visibleText(output.join('\n'))}</ScrolledText>}
      <p class="muted">
        For {formatAge(returnedAt, now)}
        {returnedAt !== since && `, first ${formatAge(since, now)} ago`}
        {silencedUntil !== undefined && ', silenced'}. {advice}
      </p>
      <p class="links">
        {pages.map(({ href, title }) =>
          href.startsWith('http') ? (
            <a key={href} href={href}>
              {title}
            </a>
          ) : (
            <Link key={href} href={href}>
              {title}
            </Link>
          ),
        )}
      </p>
      {symptoms.length > 0 && (
        <details>
          <summary>{symptoms.length === 1 ? '1 effect' : `${symptoms.length} effects`}</summary>
          {symptoms.map((each, index) => (
            <Message key={index} {...each} />
          ))}
        </details>
      )}
    </>
  );
}
