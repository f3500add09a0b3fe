import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerReport, Overview, OverviewNode } from '../agent/overview/api.ts';
import { formatSeconds } from '../base/durations.ts';
import { errorText } from '../base/error-text.ts';
import { retry } from '../base/retry.ts';
import { agentClient, errorOf } from '../client/agent.ts';
import { ask, call } from '../client/call.ts';
import type { RunningCluster, RunningNode } from './cluster.ts';
import { commandLine } from './cluster.ts';

interface Story {
  readonly stopAll: () => Promise<number>;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** The demonstration must end within three minutes. The remaining seconds are reserved for the shutdown. */
const storyDeadlineMs = 160_000;
const pollIntervalMs = 250;
/** The time within which a new leader must be elected after the leader dies. */
const electionLimitMs = 5_000;
/** Longer than an election on a busy machine. */
const actionLimitMs = 20_000;

/** Other programs on this host can cause these problems. */
const hostProblems: readonly string[] = ['disk-full', 'no-room-for-release', 'memory-low', 'oom-kills'];

class StepFailed extends Error {}

/** Runs the demonstration against the running cluster. Returns true if every step passed. */
export async function playStory(cluster: RunningCluster, story: Story): Promise<boolean> {
  const endsAt = Date.now() + storyDeadlineMs;
  const view = clusterView(cluster);
  let last = Date.now();
  const done = (step: string, saw: string): void => {
    const now = Date.now();
    story.say(`ok    ${step.padEnd(24)} ${saw} (${formatSeconds(now - last)})`);
    last = now;
  };

  /** Polls until `probe` returns a value. On timeout, reports its last error. */
  async function until<T>(step: string, limitMs: number, probe: () => Promise<T>): Promise<T> {
    const withinMs = Math.min(limitMs, endsAt - Date.now());
    try {
      return await retry(probe, { when: () => !story.signal.aborted, withinMs, pause: pollIntervalMs });
    } catch (error) {
      if (story.signal.aborted) throw new StepFailed(`${step}: interrupted`);
      throw new StepFailed(`${step}: not within ${Math.round(limitMs / 1000)} s: ${errorText(error)}`);
    }
  }

  const counts = (web: number, worker: number) => async (): Promise<string> => {
    const overview = await view.overview();
    if (overview.leaderId === null) throw new Error('there is no leader yet');
    const running = { web: runningOf(overview, 'web'), worker: runningOf(overview, 'worker') };
    const spread = overview.nodes.map(
      (node) => `${node.hostname} ${runningOn(node, 'web')}+${runningOn(node, 'worker')}`,
    );
    if (running.web !== web || running.worker !== worker) {
      throw new Error(`${running.web} web and ${running.worker} worker run (${spread.join(', ')})`);
    }
    const empty = overview.nodes.filter((node) => runningOn(node, 'web') + runningOn(node, 'worker') === 0);
    if (empty.length > 0) throw new Error(`nothing runs on ${empty.map((node) => node.hostname).join(', ')}`);
    return `${web} web + ${worker} worker run: ${spread.join(', ')}`;
  };

  /** The kills must leave no problems behind. Ignores this host's resource usage, which is unrelated to the cluster. */
  const noProblems = async (): Promise<string> => {
    const { problems } = await view.overview();
    const left = problems.filter(({ kind }) => !hostProblems.includes(kind));
    if (left.length > 0) throw new Error(left.map(({ message }) => message).join('; '));
    return 'the cluster reports none';
  };

  const rate = (from: number, to: number) => async (): Promise<string> => {
    const perMinute = await view.requestsPerMinute();
    if (perMinute === null || perMinute < from || perMinute >= to)
      throw new Error(`${perMinute ?? 'no'} requests a minute`);
    return `${Math.round(perMinute)} requests a minute`;
  };

  try {
    done('10 + 5 up', await until('10 + 5 up', 60_000, counts(10, 5)));
    done('load flows', await until('load flows', 40_000, rate(4_000, 8_000)));

    await view.act('double');
    done('load doubled', await until('load doubled', 40_000, rate(10_000, 16_000)));
    done('20 + 2', await until('20 + 2', 40_000, counts(20, 2)));

    await killLeader();
    await killTree();
    await killContainer();

    await view.act('normal');
    done('back to 10 + 5', await until('back to 10 + 5', 60_000, counts(10, 5)));
    done('no problems left', await until('no problems left', 30_000, noProblems));
  } catch (error) {
    if (!(error instanceof StepFailed)) throw error;
    story.say(`FAIL  ${error.message}`);
    await story.stopAll();
    return false;
  }
  const left = await story.stopAll();
  if (left > 0) {
    story.say(`FAIL  everything gone: ${left} things were left behind`);
    return false;
  }
  done('everything gone', 'no process, mount, cgroup or socket is left');
  return true;

  async function killLeader(): Promise<void> {
    const leader = await until('leader killed', 20_000, async () => {
      const { nodes } = await view.overview();
      return nodeOf(cluster, nodes.find((node) => node.leader)?.hostname);
    });
    const identities = await view.identities();
    const killedAt = Date.now();
    leader.agent.kill(true);
    const next = await until('leader killed', electionLimitMs, async () => {
      const overview = await view.overview(leader);
      const other = overview.nodes.find((node) => node.leader);
      if (other === undefined || other.hostname === leader.layout.name) throw new Error('no other node leads');
      return { hostname: other.hostname, epoch: overview.epoch, afterMs: Date.now() - killedAt };
    });
    assertAlive(identities);
    done(
      'leader killed',
      `${leader.layout.name} was leading; ${next.hostname} leads epoch ${next.epoch} after ${formatSeconds(next.afterMs)}, ${identities.size} containers run on`,
    );

    const scheduled = await until('scheduling goes on', 40_000, async () => {
      const overview = await view.overview(leader);
      const origin = overview.nodes.find((node) => node.id === overview.schedule?.origin)?.hostname;
      if (overview.schedule === null || origin === leader.layout.name || overview.schedule.timestamp <= killedAt) {
        throw new Error(`the schedule is still that of ${origin}`);
      }
      return `a schedule by ${origin}`;
    });
    done('scheduling goes on', scheduled);

    leader.agent.startAgain();
    const rejoined = await until('old leader rejoins', 30_000, async () => {
      const overview = await view.overviewOf(leader);
      const alive = overview.nodes.filter((node) => node.liveness === 'alive' && node.reachable);
      if (alive.length !== cluster.nodes.length || overview.leaderId === null)
        throw new Error(`it sees ${alive.length} live nodes`);
      return `${leader.layout.name} sees ${alive.length} nodes and a leader`;
    });
    assertAlive(identities);
    done('old leader rejoins', `${rejoined}, ${identities.size} containers untouched`);
  }

  async function killTree(): Promise<void> {
    const node = cluster.nodes[1];
    if (node === undefined) throw new StepFailed('kill tree: there is no second node');
    const identities = await view.identities(node);
    if (identities.size === 0) throw new StepFailed('kill tree: the second node runs nothing');
    node.tree.kill(true);
    await until('tree killed', 5_000, async () => {
      if (node.tree.pid() !== null) throw new Error('it still runs');
    });
    assertAlive(identities);
    done('tree killed', `${node.layout.name}: ${identities.size} containers run on without it`);
    node.tree.startAgain();
    await until('next tree adopts', 20_000, async () => {
      const report = (await view.overview()).nodes.find((each) => each.hostname === node.layout.name);
      const adopted =
        report?.containers.filter((container) => container.adopted && container.phase === 'running') ?? [];
      if (adopted.length < identities.size) throw new Error(`${adopted.length} of ${identities.size} adopted`);
      for (const container of adopted) assertSame(identities, node, container);
    });
    assertAlive(identities);
    done('next tree adopts', `${identities.size} containers adopted, same pids and start times`);
  }

  async function killContainer(): Promise<void> {
    const node = cluster.nodes[2];
    if (node === undefined) throw new StepFailed('kill container: there is no third node');
    const report = (await view.overview()).nodes.find((each) => each.hostname === node.layout.name);
    const victim = report?.containers.find((container) => container.process === 'web' && container.pid !== null);
    if (victim?.pid == null) throw new StepFailed(`kill container: ${node.layout.name} runs no web`);
    process.kill(victim.pid, 'SIGKILL');
    const saw = await until('container killed', 20_000, async () => {
      const again = (await view.overview()).nodes
        .find((each) => each.hostname === node.layout.name)
        ?.containers.find((container) => container.name === victim.name);
      if (again?.phase !== 'running' || again.pid === victim.pid) throw new Error(`${victim.name} is ${again?.phase}`);
      if (again.restarts <= victim.restarts) throw new Error(`${victim.name} counts ${again.restarts} restarts`);
      return `${victim.name} on ${node.layout.name}: pid ${victim.pid} → ${again.pid}, ${again.restarts} restarts`;
    });
    done('container killed', saw);
  }
}

/** Every running container's pid and start time, keyed by node and name. */
type Identities = ReadonlyMap<string, { readonly pid: number; readonly startTime: number }>;

function assertAlive(identities: Identities): void {
  const gone = [...identities].filter(([, { pid }]) => commandLine(pid) === '').map(([name]) => name);
  if (gone.length > 0) throw new StepFailed(`containers exited unexpectedly: ${gone.join(', ')}`);
}

function assertSame(identities: Identities, node: RunningNode, container: ContainerReport): void {
  const before = identities.get(`${node.layout.name} ${container.name}`);
  if (before !== undefined && (before.pid !== container.pid || before.startTime !== container.startTime)) {
    throw new StepFailed(`${container.name} was restarted: pid ${before.pid} → ${container.pid}`);
  }
}

function nodeOf(cluster: RunningCluster, hostname: string | undefined): RunningNode {
  const node = cluster.nodes.find((each) => each.layout.name === hostname);
  if (node === undefined) throw new StepFailed('no node leads');
  return node;
}

function runningOn(node: OverviewNode, process: string): number {
  return node.containers.filter((container) => container.process === process && container.phase === 'running').length;
}

function runningOf(overview: Overview, process: string): number {
  return overview.nodes.reduce((sum, node) => sum + runningOn(node, process), 0);
}

/** Queries the cluster through the HTTP API of the first node other than `except`. */
function clusterView(cluster: RunningCluster) {
  const clientOf = ({ layout }: RunningNode, token: string | null = null) =>
    agentClient(`http://${layout.ip}:${layout.ports.agent}`, token);
  const asked = (except?: RunningNode): RunningNode => {
    const node = cluster.nodes.find((each) => each !== except);
    if (node === undefined) throw new Error('no node to ask');
    return node;
  };
  const overviewOf = (node: RunningNode): Promise<Overview> => call(clientOf(node), 'GET /v1/overview');
  return {
    overviewOf,
    overview: (except?: RunningNode): Promise<Overview> => overviewOf(asked(except)),
    async identities(only?: RunningNode): Promise<Identities> {
      const overview = await overviewOf(asked());
      const entries = overview.nodes
        .filter((node) => only === undefined || node.hostname === only.layout.name)
        .flatMap((node) =>
          node.containers.flatMap((container) =>
            container.phase === 'running' && container.pid !== null && container.startTime !== null
              ? [
                  [
                    `${node.hostname} ${container.name}`,
                    { pid: container.pid, startTime: container.startTime },
                  ] as const,
                ]
              : [],
          ),
        );
      return new Map(entries);
    },
    /** Average of the newest known points, as the plot shows them. */
    async requestsPerMinute(): Promise<number | null> {
      const plots = await call(clientOf(asked()), 'GET /v1/plots', { query: { since: Date.now() - 20_000 } });
      const known = plots.series.requestsPerMinute.filter((value): value is number => value !== null).slice(-3);
      return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length;
    },
    async act(action: string): Promise<void> {
      const client = clientOf(asked(), cluster.layout.token);
      // Repeated requests with the same key act once.
      const request = { body: { button: { role: 'load', action } }, headers: { 'idempotency-key': randomUUID() } };
      for (const end = Date.now() + actionLimitMs; ; await sleep(pollIntervalMs)) {
        const reply = await ask(client, 'POST /v1/action', request);
        if (reply.ok) return;
        // 503: the cluster is electing a leader.
        if (reply.status !== 503 || Date.now() > end)
          throw new StepFailed(`the button "${action}" is refused: ${errorOf(reply)}`);
      }
    },
  };
}
