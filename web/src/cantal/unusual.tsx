import { formatAge } from '../common/format.ts';
import { Link } from '../navigation/link.tsx';
import { useAnomalies } from './anomalies.ts';
import { type Anomaly, exploreHref, scoreWords } from './anomaly.ts';
import { LabelWords } from './label-words.tsx';

const maxRows = 200;

/** Lists the deviations from the last hour that need a look, and on request all others. */
export function Unusual() {
  const { value } = useAnomalies();
  if (value === null) return null;
  const { anomalies, timestamp } = value;
  const first = anomalies.filter(({ concern }) => concern !== undefined);
  const rest = anomalies.filter(({ concern }) => concern === undefined);
  return (
    <section aria-labelledby="unusual-title">
      <div class="bar">
        <h2 id="unusual-title">Unusual now</h2>
        <p class="muted" role="status">
          {first.length === 0 ? 'nothing that needs a look' : first.length}
        </p>
      </div>
      {first.length > 0 && <Rows anomalies={first} now={timestamp} />}
      {rest.length > 0 && (
        <details>
          <summary>Other series that deviate from their last hour</summary>
          <Rows anomalies={rest.slice(0, maxRows)} now={timestamp} />
          {rest.length > maxRows && <p class="muted">The {maxRows} oddest; all are at /v1/anomalies.</p>}
        </details>
      )}
    </section>
  );
}

function Rows({ anomalies, now }: { anomalies: readonly Anomaly[]; now: number }) {
  return (
    <table class="cards unusual">
      <thead>
        <tr>
          <th scope="col">What</th>
          <th scope="col">Labels</th>
          <th scope="col" class="number" title="distance from the mean of its hour, in standard deviations">
            Than usual
          </th>
          <th scope="col" class="number">
            Since
          </th>
        </tr>
      </thead>
      <tbody>
        {anomalies.map((each) => (
          <tr key={exploreHref(each)}>
            <th scope="row">
              <Link href={exploreHref(each)}>{each.concern ?? each.labels.metric ?? ''}</Link>
            </th>
            <td class="muted wrap" data-label="Labels">
              <LabelWords labels={each.labels} without={each.concern === undefined ? ['metric'] : []} />
            </td>
            <td class="number" data-label="Than usual">
              {scoreWords(each.score)}
            </td>
            <td class="number muted" data-label="Since">
              {formatAge(each.since, now)} ago
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
