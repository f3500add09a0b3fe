import type { Overview } from '../../client/api.ts';
import { useLive } from '../../client/live.ts';
import { formatCount } from '../../common/format.ts';
import type { PageProps } from '../../navigation/lazy-page.tsx';
import { Link } from '../../navigation/link.tsx';
import { setParams } from '../../navigation/place.ts';
import { ForceRender, Frame } from './frame.tsx';
import { logsHref, roleHref } from './links.ts';
import { containersByRole, instancesOf, isKnown, problemsOf, readProcesses, sumsByRole } from './processes.ts';
import { noteCounts, readRole, roleNames } from './role-facts.ts';

/** Lists the roles. A switch reveals those without a frontend. */
export function RolesPage({ place }: PageProps) {
  const live = useLive();
  const filter = place.params.get('q') ?? '';
  const all = place.params.get('all') === '1';
  return (
    <Frame title="Roles" live={live}>
      {(overview) => <RoleList overview={overview} filter={filter} all={all} />}
    </Frame>
  );
}

function RoleList({ overview, filter, all }: { overview: Overview; filter: string; all: boolean }) {
  const data = overview.schedule?.data;
  const sums = sumsByRole(data, readProcesses(data, overview.nodes));
  const containers = containersByRole(overview.nodes);
  const notes = noteCounts(data);
  const roles = roleNames(data).map((name) => readRole(data, name, []));
  const unlisted = roles.filter(({ listed }) => !listed).length;
  // If no role has a frontend, show all roles.
  const withAll = all || unlisted === roles.length;
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  const shown = roles.filter(
    ({ name, title, badge, listed }) =>
      (listed || withAll) && words.every((word) => `${name} ${title} ${badge ?? ''}`.toLowerCase().includes(word)),
  );
  const self = overview.nodes.find(({ id }) => id === overview.self);
  return (
    <section aria-label="Roles">
      <div class="bar">
        <h2>
          {shown.length === roles.length ? formatCount(shown.length) : `${shown.length} of ${roles.length}`} roles
        </h2>
        {unlisted > 0 && unlisted < roles.length && (
          <label>
            <input
              type="checkbox"
              checked={all}
              onChange={(event) => setParams({ all: event.currentTarget.checked ? '1' : null })}
            />{' '}
            also {unlisted} without a page
          </label>
        )}
        <ForceRender hostname={self?.hostname ?? 'this host'} />
        <input
          type="search"
          placeholder="Filter: words of name, title, badge"
          aria-label="Filter roles"
          value={filter}
          onInput={(event) => setParams({ q: event.currentTarget.value })}
        />
      </div>
      {shown.length === 0 ? (
        <p class="muted">{noneWords(overview, roles.length)}</p>
      ) : (
        <table class="cards roles">
          <thead>
            <tr>
              <th scope="col">Role</th>
              <th scope="col">Kind</th>
              <th scope="col" class="number">
                Running
              </th>
              <th scope="col" class="number">
                Hosts
              </th>
              <th scope="col">State</th>
            </tr>
          </thead>
          <tbody>
            {shown.map((role) => {
              const sum = sums.get(role.name);
              const { running, wanted } = instancesOf(sum, containers.get(role.name));
              const problems = problemsOf(overview.problems, role.name);
              const missing = running !== null && wanted !== null ? wanted - running : 0;
              const count = notes.get(role.name);
              const failing = overview.nodes.filter(({ failedRoles }) => failedRoles.includes(role.name));
              return (
                <tr key={role.name}>
                  <th scope="row">
                    <Link href={roleHref(role.name)}>{role.title}</Link>
                    {role.title !== role.name && <span class="muted"> {role.name}</span>}
                    {role.badge !== null && <span class="badge">{role.badge}</span>}
                  </th>
                  <td data-label="Kind">{role.kind ?? role.unknownKind ?? <span class="muted">no page</span>}</td>
                  <td data-label="Running" class="number">
                    {formatCount(running)}
                    {wanted !== null && <span class="muted"> / {formatCount(wanted)}</span>}
                  </td>
                  <td data-label="Hosts" class="number">
                    {formatCount(sum?.nodes ?? 0)}
                  </td>
                  <td data-label="State">
                    {failing.length > 0 && (
                      <Link href={logsHref(role.name)} class="badge bad">
                        failed on {failing.map(({ hostname }) => hostname).join(', ')}
                      </Link>
                    )}
                    {count !== undefined && count.errors > 0 && (
                      <span class="badge bad">{plural(count.errors, 'error')}</span>
                    )}
                    {count !== undefined && count.warnings > 0 && (
                      <span class="badge warn">{plural(count.warnings, 'warning')}</span>
                    )}
                    {problems > 0 && (
                      <Link href="/" class="badge bad">
                        {plural(problems, 'problem')}
                      </Link>
                    )}
                    {missing > 0 && <span class="badge warn">{formatCount(missing)} not running</span>}
                    {failing.length === 0 && count === undefined && problems === 0 && missing <= 0 && (
                      <span class="muted">
                        {isKnown(role.name, running, wanted, overview.nodes) ? 'fine' : 'not known'}
                      </span>
                    )}
                  </td>
                </tr>
              );
            })}
          </tbody>
        </table>
      )}
    </section>
  );
}

function plural(count: number, word: string): string {
  return count === 1 ? `1 ${word}` : `${count} ${word}s`;
}

function noneWords({ schedule, leaderId }: Overview, roles: number): string {
  if (schedule === null)
    return leaderId === null
      ? 'There is no schedule yet: a leader makes one as soon as it is elected.'
      : 'There is no schedule yet: the leader has not finished its first round.';
  if (roles === 0) return 'The schedule has no roles: the scheduler decides about none.';
  return 'No role has these words.';
}
