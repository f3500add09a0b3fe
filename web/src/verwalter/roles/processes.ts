import { daemonOf, daemonsOn } from '../../apps/daemons.ts';
import type { NodeOverview, Problem } from '../../client/api.ts';
import { asNumber, asRecord, asText, type JsonRecord, member } from '../../client/json.ts';

/** A daemon of a role on a node, as the node's templates see it. */
export interface ProcessRow {
  readonly host: string;
  readonly role: string;
  readonly name: string;
  readonly image: string | null;
  readonly config: string | null;
  /** Null: the schedule does not say how many. */
  readonly wanted: number | null;
  /** Null if the node's containers are unknown. */
  readonly running: number | null;
}

/** All daemons of all roles on all nodes, in the order of hosts, roles, names. */
export function readProcesses(data: unknown, nodes: readonly NodeOverview[]): readonly ProcessRow[] {
  const scheduled = asRecord(member(data, 'nodes'));
  const roles = asRecord(member(data, 'roles'));
  const everywhere = asRecord(member(member(data, 'vars'), 'daemons'));
  const byHost = new Map(nodes.map((node) => [node.hostname, node] as const));
  return Object.keys(scheduled)
    .sort()
    .flatMap((host) => {
      const node = byHost.get(host);
      const running = node === undefined || node.treeRunning !== true ? null : runningBySandbox(node);
      const ofNode = asRecord(member(member(scheduled[host], 'vars'), 'daemons'));
      const placed = asRecord(member(scheduled[host], 'roles'));
      return Object.keys(placed)
        .sort()
        .flatMap((role) => {
          // Merge as rendering does: take each daemon whole from the layer with the highest precedence.
          const common = asRecord(member(member(roles, role), 'daemons'));
          const daemons: JsonRecord = {
            ...everywhere,
            ...common,
            ...ofNode,
            ...daemonsOn(data, role, placed[role]),
          };
          return Object.keys(daemons)
            .sort()
            .map((name): ProcessRow => {
              const wanted = asNumber(member(daemons[name], 'instances'));
              return {
                host,
                role,
                name,
                image: asText(member(daemons[name], 'image')),
                config: asText(member(daemons[name], 'config')),
                wanted,
                running: running === null ? null : (running.get(`${role}/${name}`) ?? running.get(name) ?? 0),
              };
            });
        });
    });
}

/**
 * Counts running containers by "SANDBOX/PROCESS", since a sandbox is conventionally named after its role. Also counts
 * by process name alone if only one sandbox has that name.
 */
function runningBySandbox(node: NodeOverview): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  const sandboxes = new Map<string, Set<string>>();
  for (const container of node.containers) {
    const { sandbox, phase } = container;
    const process = daemonOf(container);
    const of = sandboxes.get(process) ?? new Set();
    sandboxes.set(process, of.add(sandbox));
    if (phase === 'running') counts.set(`${sandbox}/${process}`, (counts.get(`${sandbox}/${process}`) ?? 0) + 1);
  }
  for (const [process, of] of sandboxes) {
    const [sandbox] = of;
    if (of.size === 1) counts.set(process, counts.get(`${sandbox}/${process}`) ?? 0);
  }
  return counts;
}

export interface Sum {
  readonly wanted: number;
  /** Null if any node's count is unknown. */
  readonly running: number | null;
  readonly nodes: number;
}

/** By role: instances of all daemons, and on how many nodes the role is placed. */
export function sumsByRole(data: unknown, rows: readonly ProcessRow[]): ReadonlyMap<string, Sum> {
  const sums = new Map<string, { wanted: number; running: number | null; nodes: number }>();
  const of = (role: string) => {
    const found = sums.get(role) ?? { wanted: 0, running: 0, nodes: 0 };
    sums.set(role, found);
    return found;
  };
  for (const node of Object.values(asRecord(member(data, 'nodes'))))
    for (const role of Object.keys(asRecord(member(node, 'roles')))) of(role).nodes += 1;
  for (const row of rows) {
    const sum = of(row.role);
    sum.wanted += row.wanted ?? 0;
    sum.running = sum.running === null || row.running === null ? null : sum.running + row.running;
  }
  return sums;
}

interface Instances {
  /** Null: not known. */
  readonly running: number | null;
  /** Null: neither the schedule nor lithos says how many. */
  readonly wanted: number | null;
}

/**
 * Counts the containers in each role's sandboxes, for schedules that list no daemons. A sandbox that no role defines
 * counts for the role of its name.
 */
export function containersByRole(nodes: readonly NodeOverview[]): ReadonlyMap<string, Instances> {
  const sums = new Map<string, { running: number; wanted: number }>();
  for (const { containers, sandboxes } of nodes) {
    const roles = new Map(Object.entries(sandboxes).flatMap(([role, all]) => all.map((each) => [each, role] as const)));
    for (const { sandbox, phase } of containers) {
      const role = roles.get(sandbox) ?? sandbox;
      const sum = sums.get(role) ?? { running: 0, wanted: 0 };
      sum.wanted += 1;
      if (phase === 'running') sum.running += 1;
      sums.set(role, sum);
    }
  }
  return sums;
}

/** Uses the schedule if it lists daemons, and the lithos config otherwise. */
export function instancesOf(scheduled: Sum | undefined, found: Instances | undefined): Instances {
  if (scheduled !== undefined && scheduled.wanted > 0) return scheduled;
  return found ?? { running: null, wanted: null };
}

/** False if any node does not report the role's running containers. */
export function isKnown(
  role: string,
  running: number | null,
  wanted: number | null,
  nodes: readonly NodeOverview[],
): boolean {
  if (running !== null) return true;
  // A role may have files only.
  return wanted === null && nodes.every((node) => node.treeRunning === true || !node.sandboxes[role]?.length);
}

/** The role list shows these separately. */
const shownApart: readonly string[] = ['render-failed', 'scheduler-note'];

/** How many problems the containers of a role have. */
export function problemsOf(problems: readonly Problem[], role: string): number {
  return problems.filter((problem) => !shownApart.includes(problem.kind) && (problem.role ?? problem.sandbox) === role)
    .length;
}
