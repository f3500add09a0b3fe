import type { Overview } from '../../../agent/overview/api.ts';
import { hostStates, hostsWith } from '../../../agent/overview/host-states.ts';
import { symptomLines } from '../../../agent/problems/causes.ts';
import type { Problem } from '../../../agent/problems/model/problem.ts';
import { appOfSandbox } from '../../../apps/model/names.ts';
import { roughDuration } from '../../../base/durations.ts';
import { groupBy } from '../../../base/group-by.ts';
import { timeText } from '../../../base/time-text.ts';
import { plain } from '../../../terminal/plain.ts';

/** With more apps than this, each healthy one gets a single line. */
export const maxDetailed = 5;

/** The reasons by hostname. */
export type Drained = Readonly<Record<string, string>>;

/** What `stellwerk status` prints: a summary of the cluster, then its problems. */
export function clusterText(
  overview: Overview,
  troubledApps: readonly string[] = [],
  troubledSites: readonly string[] = [],
  drained: Drained = {},
): string {
  const troubled = Object.entries({ apps: troubledApps, 'data centres': troubledSites })
    .filter(([, names]) => names.length > 0)
    .map(([what, names]) => `${what} with problems: ${names.join(', ')}`);
  const none = troubled.join('\n') || 'no problems';
  const { problems, now } = overview;
  return [
    ...summary(overview, drained),
    '',
    ...(problems.length === 0 ? [none] : [`${problems.length} problem${problems.length === 1 ? '' : 's'}:`]),
    ...problems.flatMap((problem) => ['', ...problemLines(problem, now)]),
    '',
  ].join('\n');
}

function summary(overview: Overview, drained: Drained): readonly string[] {
  const { clusterName, nodes, version, leaderId } = overview;
  const alive = nodes.filter(({ liveness }) => liveness === 'alive');
  const withoutAgent = hostsWith(overview, 'agent-down');
  const hosts = hostStates(overview).map(({ name, trouble }) => (trouble === null ? name : `${name} (${trouble})`));
  const drains = Object.entries(drained).map(([host, reason]) => (reason === '' ? host : `${host} (${reason})`));
  const uncounted = withoutAgent.join(', ');
  const versions = [...new Set(nodes.flatMap((node) => node.version ?? []))].sort();
  const leader = nodes.find(({ id }) => id === leaderId);
  const containers = nodes.flatMap((node) => node.containers);
  const apps = new Set(containers.flatMap(({ sandbox }) => appOfSandbox(sandbox) ?? [])).size;
  const running = [
    ...groupBy(containers, ({ sandbox, process }) => {
      const app = appOfSandbox(sandbox);
      return app === null ? `${sandbox}/${process}` : apps > maxDetailed ? `instances of ${apps} apps:` : app;
    }),
  ]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, all]) => {
      const up = all.filter(({ phase }) => phase === 'running').length;
      return `${name} ${up === all.length ? up : `${up} of ${all.length}`}`;
    });
  return [
    `cluster    ${clusterName}`,
    `hosts      ${alive.length === hosts.length ? alive.length : `${alive.length} of ${hosts.length}`}: ${hosts.join(', ')}`,
    ...(drains.length === 0 ? [] : [`drained    ${drains.join(', ')}`]),
    `leader     ${leader?.hostname ?? 'none'}`,
    `version    ${(versions.length === 0 ? [version] : versions).join(', ')}`,
    `running    ${running.length === 0 ? 'nothing' : running.join(', ')}${uncounted === '' ? '' : ` (not counting ${uncounted})`}`,
  ].map(plain);
}

const indent = ' '.repeat(10);

export function problemLines(problem: Problem, now: number): readonly string[] {
  const {
    severity,
    message,
    host,
    since,
    returnedAt = since,
    output,
    advice,
    silencedUntil,
    nextStartAt,
    symptoms,
  } = problem;
  const next = nextStartAt === undefined ? '' : `; next start in ${roughDuration(nextStartAt - now)}`;
  const earlier = returnedAt === since ? '' : `; first at ${timeText(since)}`;
  const [first = '', ...more] = message.split('\n');
  return [
    `${severity.padEnd(indent.length)}${host === null ? '' : `${host}: `}${first}`,
    ...more.map((line) => indent + line),
    `${indent}since ${timeText(returnedAt)} (${roughDuration(now - returnedAt)})${earlier}${next}`,
    ...symptomLines(problem, symptoms).map((line) => indent + line),
    ...(silencedUntil === undefined ? [] : [`${indent}silenced until ${timeText(silencedUntil)}`]),
    ...output.map((line) => `${indent}| ${line}`),
    ...(advice === '' ? [] : [`${indent}${advice}`]),
  ].map(plain);
}
