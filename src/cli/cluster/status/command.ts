import { Command } from 'commander';
import type { Overview } from '../../../agent/overview/api.ts';
import type { Problem } from '../../../agent/problems/model/problem.ts';
import { type SortedProblems, sortedFor } from '../../../agent/problems/of-app.ts';
import { type MeasuredApp, measuredApps } from '../../../apps/deployment/cluster/requests.ts';
import { writtenNotes, writtenOf } from '../../../apps/deployment/cluster/written.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { counted } from '../../../base/quantities.ts';
import { ask, call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import type { DatacentersView, SiteView } from '../../../datacenters/api.ts';
import { datacenterLines } from '../../../features/sites/command/text.ts';
import { plainText } from '../../../terminal/plain.ts';
import { withStage } from '../../apps/stage-option.ts';
import { appListLines } from '../../apps/status-list.ts';
import { appLines, hasProblem, idleVolumeLines, releaseLines } from '../../apps/status-text.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { watch } from '../../remote/watch.ts';
import { drainedHosts } from '../nodes/drained.ts';
import { clusterText, type Drained, problemLines } from './text.ts';

interface StatusOptions extends RemoteOptions {
  readonly watch: boolean;
  readonly all: boolean;
  readonly appOnly: boolean;
}

export function statusCommand(): Command {
  const command = withRemoteOptions(
    withStage(new Command('stellwerk status'))
      .description('Print all problems of the cluster, most serious first, and what runs where')
      .argument('[app]', 'only this app, with its releases (default: that of the project folder, otherwise all)')
      .option('--all', 'the whole cluster, also in a project folder', false)
      .option('--app-only', 'let only the problems of the app decide the exit status', false)
      .option('--watch', 'print it again every 2 s', false),
  ).action((named: string | undefined, options: StatusOptions) =>
    onCluster('status', options, async (session) => {
      const app = await session.appOrAll(named, options.all);
      if (options.appOnly && app === null) throw new UsageError('--app-only needs the name of an app');
      const look = () => statusOf(session, app, options);
      if (options.watch) return watch(async () => (await look()).text, options.json);
      const { text, isFine } = await look();
      process.stdout.write(text);
      return isFine ? exits.fine : exits.notFine;
    }),
  );
  return withNotes(command, {
    exitStatus: [
      ['0', 'there are no problems'],
      ['1', 'there are problems here or in a linked data centre, or the agent refused the request'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [['stellwerk status --to n2', 'Ask the agent of the host n2. Any host knows the whole cluster.']],
  });
}

async function statusOf(
  { cluster, knownAs }: Session,
  app: string | null,
  { json, appOnly }: StatusOptions,
): Promise<{ readonly text: string; readonly isFine: boolean }> {
  const measured = measuredApps(cluster, app, 60, !json);
  // The failure of the overview explains more.
  measured.catch(() => {});

  const [overview, datacenters, drained, reboots, written] = await Promise.all([
    call(cluster, 'GET /v1/overview', { query: { brief: true } }),
    app === null ? datacentersOf(cluster) : null,
    json || app === null ? drainedHosts(cluster) : undefined,
    json ? call(cluster, 'GET /v1/drained', { query: { reboots: true } }) : null,
    app === null ? undefined : writtenOf(cluster, app, '?discarded'),
  ]);

  const { view, apps } = await measured;
  const idleVolumes = (view.idleVolumes ?? []).filter((volume) => volume.app === (app ?? volume.app));

  const troubledSites = datacenters?.sites.filter(needsAttention).map(({ name }) => name) ?? [];
  const sorted = sortedFor(app ?? '', overview.problems, view.names ?? []);
  return {
    text: json
      ? `${JSON.stringify({ ...summaryOf(overview), drained, reboots, apps, idleVolumes, written, ...(datacenters === null ? {} : { datacenters }) })}\n`
      : (app === null
          ? wholeText({ ...overview, clusterName: titleOf(overview, knownAs) }, apps, troubledSites, drained)
          : appText(sorted, overview.now, apps, app, written ? writtenNotes(app, written) : [])) +
        plainText(idleVolumeLines(idleVolumes)) +
        plainText(datacenters === null ? [] : ['', ...datacenterLines(datacenters)]),
    isFine:
      (appOnly ? sorted.own : overview.problems).length === 0 && !apps.some(hasProblem) && troubledSites.length === 0,
  };
}

/** Null if the cluster is not linked. */
async function datacentersOf(cluster: Cluster): Promise<DatacentersView | null> {
  const reply = await ask(cluster, 'GET /v1/datacenters');
  const view = reply.ok ? reply.value : null;
  return typeof view?.self === 'string' && Array.isArray(view.sites) ? view : null;
}

/** The problems of this data centre are in the overview. */
function needsAttention({ state, figures }: SiteView): boolean {
  if (state !== 'reachable' || figures === null) return state !== 'here' && state !== 'reachable';
  return figures.errors > 0 || figures.nodes.alive < figures.nodes.known;
}

/** Commands take the remembered name. The hosts and their backups use the cluster's own, which is rarely set. */
function titleOf({ clusterName }: Overview, knownAs = clusterName): string {
  return clusterName === knownAs || clusterName === 'default'
    ? knownAs
    : `${knownAs} (its hosts call it ${clusterName})`;
}

function wholeText(
  overview: Overview,
  apps: readonly MeasuredApp[],
  troubledSites: readonly string[],
  drained?: Drained,
): string {
  const { now, problems } = overview;
  const troubled = apps.filter(hasProblem).map(({ name }) => name);
  return clusterText(overview, troubled, troubledSites, drained) + plainText(appListLines(apps, now, problems));
}

/** The exit code counts the problems of other apps too, so a line must explain it. */
function appText(
  { own, cluster, others }: SortedProblems,
  now: number,
  apps: readonly MeasuredApp[],
  name: string,
  notes: readonly string[],
): string {
  const section = (title: string, problems: readonly Problem[]): readonly string[] =>
    problems.length === 0 ? [] : [title, '', ...problems.flatMap((problem) => [...problemLines(problem, now), ''])];
  return plainText([
    ...section(`Problems of ${name}:`, own),
    ...section('Problems of the cluster:', cluster),
    ...(others === 0 ? [] : [`Other apps have ${counted(others, 'problem')}. See:  stellwerk status --all`, '']),
    ...apps.flatMap((app) => [
      ...appLines(
        { ...app, warnings: app.warnings.filter((text) => !own.some(({ message }) => message === text)) },
        now,
      ),
      ...notes.map((note) => `  ${note}`),
      '',
      'releases',
      ...releaseLines(app),
    ]),
  ]);
}

function summaryOf({ now, clusterName, version, readableFrom, leaderId, nodes, problems }: Overview) {
  return {
    now,
    clusterName,
    version,
    readableFrom,
    leader: nodes.find(({ id }) => id === leaderId)?.hostname ?? null,
    nodes: nodes.map(({ hostname, addr, liveness, reachable, version: own, containers }) => ({
      hostname,
      addr,
      liveness,
      reachable,
      version: own,
      containers: containers.length,
      running: containers.filter(({ phase }) => phase === 'running').length,
    })),
    problems,
  };
}
