// The rule for hosts and commands that differ in version: apps keep running, and changes are refused.
import { isObject, type JsonObject, objectOf } from '../base/json.ts';
import { compareVersions, minorOf, newest } from '../base/versions.ts';

/** The code of the refusal. */
export const versionsDiffer = 'versions-differ';

/** A host that has been silent for this long no longer holds the cluster back. */
export const lostAfterMs = 600_000;

export interface HostVersion {
  readonly hostname: string;
  readonly version: string;
  readonly isSilent: boolean;
}

/** These only read, keep the apps or their data available, end somebody's access, or let the upgrade end. */
const allowedPaths = [
  /^\/(?:query|graphql|start_remote|add_host|remote\/query_by_host|api\/v1\/\w+)$/,
  /^\/v1\/(?:query\w*|graphql|dry_run|ui|logout|silence|drain|forget|guard|force_render_all|notify\/test)$/,
  /^\/v1\/(?:query|hosts|login|sessions|restart)(?:\/|$)/,
  /^\/v1\/(?:operations|builds)\/.+\/cancel$/,
  /^\/v1\/(?:people\/[^/]+\/signed|cluster-backups\/(?:run|fetch)|volumes\/[^/]+\/[^/]+\/snapshot)$/,
];
const allowedActions: readonly unknown[] = [
  ...['run', 'run-bare', 'keep-run', 'end-run', 'keep-stopped', 'cancel-job', 'check-ui', 'distrust'],
  ...['survey', 'move', 'promote', 'stop-rest', 'takeover'],
];

/** With a token, these belong to the shell for a database that is down, which may be what has stopped the upgrade. */
function isAllowedAction({ action, token, release }: JsonObject): boolean {
  const isOfShell =
    action === 'stop' || action === 'start' || (action === 'run-isolated' && typeof release === 'number');
  return allowedActions.includes(action) || (isOfShell && typeof token === 'string');
}

/** Whether a POST is among the changes that the rule refuses. A new route is one until it is listed above. */
export function isChange(path: string, body: unknown): boolean {
  const fields = isObject(body) ? body : {};
  if (path === '/v1/action' || path === '/v1/wait_action') return !isAllowedAction(objectOf(fields.button));
  if (path === '/v1/peer/action') return isChange(String(fields.path), fields.action);
  if (path === '/v1/peer/operations') return fields.verb === 'start' && isChange('/v1/operations', fields.body);
  if (path === '/v1/operations') return fields.kind !== 'drain';
  if (path === '/v1/people') return fields.remove !== true && fields.stolen !== true;
  return !allowedPaths.some((pattern) => pattern.test(path));
}

/** Why the cluster accepts no change. Null: its hosts have one version. */
export function upgradeRefusal(hosts: readonly HostVersion[]): string | null {
  const known = hosts.filter(({ version }) => minorOf(version) !== undefined);
  const target = newest(known.map(({ version }) => version)) ?? '';
  const outdated = known
    .filter(({ version }) => compareVersions(version, target) < 0)
    .toSorted((a, b) => (a.hostname < b.hostname ? -1 : 1));
  if (outdated.length === 0) return null;
  const silent = outdated.flatMap(({ hostname, isSilent }) => (isSilent ? hostname : []));
  const list = outdated.map(({ hostname, version }) => `${hostname} (${version})`).join(', ');
  const logins = outdated.map(({ hostname }) => `root@${hostname}`).join(' ');
  return [
    `the cluster accepts no changes while its hosts differ in version. Upgrade ${list} to ${target}:  stellwerk hosts upgrade ${logins}`,
    ...silent.map(
      (name) =>
        `${name} does not answer, and stops counting after ${lostAfterMs / 60_000} minutes. The others can then no longer go back. If it is lost:  stellwerk hosts remove ${name}`,
    ),
  ].join('\n');
}
