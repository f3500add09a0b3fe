import { findForest } from '../../../src/lithos/ps/forest.ts';
import { openProc } from '../../../src/lithos/ps/proc.ts';
import type { RunningCluster, RunningNode } from '../../../src/quickstart/cluster.ts';

/** The state of the cluster at one moment. Containers are named `NODE SANDBOX/PROCESS.N`. */
export interface Look {
  /** Since the start of the run. */
  readonly atMs: number;
  /** Containers that the newest known schedule wants. */
  readonly wanted: readonly string[];
  /** Pids of the programs of each container, as /proc shows them. */
  readonly programs: ReadonlyMap<string, readonly number[]>;
  /** One entry for each agent that answered. */
  readonly agents: readonly AgentView[];
}

export interface AgentView {
  readonly node: string;
  readonly leads: boolean;
  readonly epoch: number;
  readonly leader: string | null;
  readonly schedule: string | null;
  /** The schedule is followed and every role was rendered. */
  readonly settled: boolean;
}

export interface Container {
  readonly name: string;
  readonly knot: number;
  /** Null: it is being started. */
  readonly program: number | null;
}

const answerTimeoutMs = 1_500;

/** Finds the cluster's containers in /proc, independently of what the cluster reports. */
export function containersOf(cluster: RunningCluster): readonly Container[] {
  return findForest(openProc('/proc').processes()).knots.flatMap(({ row, stateDir, name, heads }) => {
    const node = cluster.nodes.find(({ layout }) => stateDir.startsWith(`${layout.dir}/`));
    if (node === undefined) return [];
    const pids = heads.length === 0 ? [null] : heads.map((head) => head.row.pid);
    return pids.map((program) => ({ name: `${node.layout.name} ${name}`, knot: row.pid, program }));
  });
}

/** Samples the cluster. Uses the schedule of `before` while no agent answers. */
export async function look(cluster: RunningCluster, before: Look | null, nowMs: () => number): Promise<Look> {
  const agents = (await Promise.all(cluster.nodes.map(agentView))).filter((view) => view !== null);
  const asked = agents.find(({ leads }) => leads) ?? agents[0];
  const node = cluster.nodes.find(({ layout }) => layout.name === asked?.node);
  const wanted = (node === undefined ? null : await wantedBy(node)) ?? before?.wanted ?? [];
  const programs = new Map<string, readonly number[]>();
  for (const { name, program } of containersOf(cluster)) {
    if (program !== null) programs.set(name, [...(programs.get(name) ?? []), program]);
  }
  return { atMs: nowMs(), wanted, programs, agents };
}

async function get(node: RunningNode, path: string): Promise<unknown> {
  const { ip, ports } = node.layout;
  const reply = await fetch(`http://${ip}:${ports.agent}${path}`, { signal: AbortSignal.timeout(answerTimeoutMs) });
  if (!reply.ok) throw new Error(`${path}: ${reply.status}`);
  return reply.json();
}

interface Status {
  readonly leadership: { readonly role: string; readonly epoch: number };
  readonly leader: { readonly name: string } | null;
  readonly schedule_id: string | null;
  readonly schedule_status: string;
  readonly failed_roles: readonly string[];
}

async function agentView(node: RunningNode): Promise<AgentView | null> {
  try {
    const status = (await get(node, '/v1/status')) as Status;
    return {
      node: node.layout.name,
      leads: status.leadership.role === 'leader',
      epoch: status.leadership.epoch,
      leader: status.leader?.name ?? null,
      schedule: status.schedule_id,
      settled: status.schedule_status === 'ok' && status.failed_roles.length === 0,
    };
  } catch {
    // The agent is killed, stopped or busy. The missing answer is itself the observation.
    return null;
  }
}

interface Schedule {
  readonly data: {
    readonly nodes: Readonly<Record<string, { readonly roles: Readonly<Record<string, ScheduledRole>> }>>;
  };
}

interface ScheduledRole {
  readonly daemons?: Readonly<Record<string, { readonly instances: number }>>;
}

async function wantedBy(node: RunningNode): Promise<readonly string[] | null> {
  try {
    const { data } = (await get(node, '/v1/schedule')) as Schedule;
    return Object.entries(data.nodes).flatMap(([host, { roles }]) =>
      Object.entries(roles.quickstart?.daemons ?? {}).flatMap(([daemon, { instances }]) =>
        Array.from({ length: instances }, (_, index) => `${host} quickstart/${daemon}.${index}`),
      ),
    );
  } catch {
    return null;
  }
}
