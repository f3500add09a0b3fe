import type { PathUsage, UsageDetails } from '../../../src/apps/model/usage.ts';
import { milliseconds } from '../cantal/units.ts';
import { formatCount } from '../common/format.ts';

const shownPaths = 5;

export function Paths({ details: { slowest, failing } }: { details: UsageDetails }) {
  if (slowest.length === 0) return null;
  return (
    <div class="chart-group path-tables">
      <PathTable title="Slowest paths" paths={slowest} />
      {failing.length > 0 && <PathTable title="Failing paths" paths={failing} />}
    </div>
  );
}

function PathTable({ title, paths }: { title: string; paths: readonly PathUsage[] }) {
  return (
    <table>
      <caption>{title}</caption>
      <thead>
        <tr>
          <th scope="col">Path</th>
          {['Requests', 'Errors', 'Mean'].map((name) => (
            <th key={name} scope="col" class="number">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {paths.slice(0, shownPaths).map(({ path, requests, errors, meanMs }) => (
          <tr key={path}>
            <th scope="row">{path === 'other' ? 'all other paths' : <code>{path}</code>}</th>
            <td class="number">{formatCount(requests)}</td>
            <td class="number">{formatCount(errors)}</td>
            <td class="number">{milliseconds.format(meanMs)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
