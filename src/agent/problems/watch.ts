import type { Cantal } from '../../cantal/shell.ts';
import type { SinkStatus } from '../../cantal/sinks/sinks.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { TreeStatus } from '../../lithos/status.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import { NoMaster } from '../tree.ts';
import { clusterFindings, nodeFindings } from './checks.ts';
import type { TreeFacts } from './facts.ts';
import { type Memory, remember } from './memory.ts';
import { type Finding, type Problem, readProblems, sortProblems } from './problem.ts';
import { type AskedNode, reportFindings } from './reports.ts';
import { readSpaces } from './space.ts';

export interface WatchOptions {
  readonly hostname: string;
  readonly version: string;
  readonly cantal: Pick<Cantal, 'moment'>;
  readonly verwalter: Pick<Verwalter, 'status' | 'schedule'>;
  readonly cluster: Pick<Cluster, 'peerViews' | 'electionView'>;
  readonly receivers: () => readonly SinkStatus[];
  readonly treeStatus: () => Promise<TreeStatus>;
  readonly nowMs: () => number;
  readonly log: (line: string) => void;
}

export interface ProblemWatch {
  /** Of this node, given what its tree has just answered. */
  ofNode(tree: TreeFacts): readonly Problem[];
  /** Of all nodes together, most serious first. */
  ofAll(nodes: readonly AskedNode[]): readonly Problem[];
  stop(): void;
}

/** Often enough to know since when something is wrong, even if nobody asks. */
const lookMs = 5_000;
/** Of one node: a report has a limited size. */
const mostOfNode = 100;

/** Collects the facts for the checks (checks.ts), and remembers what they found. */
export function watchProblems(options: WatchOptions): ProblemWatch {
  const { hostname, version, cantal, verwalter, cluster, nowMs } = options;
  let memory: Memory = new Map();

  const known = (findings: readonly Finding[]): readonly Problem[] => {
    const remembered = remember(memory, findings, { hostname, nowMs: nowMs() });
    memory = remembered.memory;
    return remembered.problems;
  };

  const ofNode = (tree: TreeFacts): readonly Problem[] => {
    const facts = {
      nowMs: nowMs(),
      version,
      tree,
      verwalter: verwalter.status(),
      spaces: readSpaces(cantal.moment()),
      receivers: options.receivers(),
    };
    return sortProblems(known(nodeFindings(facts))).slice(0, mostOfNode);
  };

  const ofCluster = (): readonly Finding[] =>
    clusterFindings({
      nowMs: nowMs(),
      hostname,
      version,
      members: cluster.peerViews(),
      election: cluster.electionView(),
      notes: verwalter.schedule()?.data ?? null,
    });

  let stopped = false;
  const look = async (): Promise<void> => {
    try {
      known(ofCluster());
      const tree = await treeFacts(options.treeStatus);
      if (!stopped) ofNode(tree);
    } catch (error) {
      options.log(`problems: ${error instanceof Error ? error.stack : String(error)}`);
    }
  };
  const timer = setInterval(() => void look(), lookMs);
  timer.unref();

  return {
    ofNode,
    ofAll(nodes) {
      const told = nodes.flatMap(({ report }) => readProblems(report?.problems));
      return sortProblems([...told, ...known([...ofCluster(), ...reportFindings(nodes, nowMs())])]);
    },
    stop() {
      stopped = true;
      clearInterval(timer);
    },
  };
}

/** Never rejects. */
export async function treeFacts(
  ask: () => Promise<TreeStatus>,
): Promise<TreeFacts & { readonly status: TreeStatus | null }> {
  try {
    const status = await ask();
    const { version, containers, problems } = status;
    return { kind: 'answers', version, containers, problems, status };
  } catch (error) {
    if (error instanceof NoMaster) return { kind: 'absent', status: null };
    return { kind: 'silent', reason: error instanceof Error ? error.message : String(error), status: null };
  }
}
