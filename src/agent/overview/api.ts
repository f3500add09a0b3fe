import type { ContainerEnd, ContainerStatus } from '../../lithos/tree/status.ts';
import type { DeclaredPlot } from '../../verwalter/schedule/plots.ts';
import type { Problem } from '../problems/model/problem.ts';

/** Cluster data for the UI and scripts: GET /v1/overview, the stream /v1/live, GET /v1/plots. */

export type LastEnd = ContainerEnd;

/** The status from the supervising tree, plus resource usage. */
export interface ContainerReport extends Omit<ContainerStatus, 'knotPid' | 'image' | 'cgroup' | 'lastOutput'> {
  /** Fraction of one core. */
  readonly cpuShare: number | null;
  readonly memoryBytes: number | null;
}

/** A node's own status. The agent that serves the page collects it from all nodes. */
export interface NodeReport {
  readonly id: string;
  readonly hostname: string;
  readonly version: string;
  readonly scanMs: number | null;
  /** Fraction of all cores of the host. */
  readonly cpuShare: number | null;
  readonly memoryUsedBytes: number | null;
  readonly memoryTotalBytes: number | null;
  /** The file system with the most data. Absent: it is not known. */
  readonly disk?: { readonly mount: string; readonly usedBytes: number; readonly totalBytes: number };
  readonly scheduleHash: string | null;
  readonly renderedHash: string | null;
  readonly scheduleTimestamp: number | null;
  readonly failedRoles: readonly string[];
  /** By role: the sandboxes whose containers it defines. */
  readonly sandboxes: Readonly<Record<string, readonly string[]>>;
  readonly errors: readonly string[];
  /** Null: not known. */
  readonly treeRunning: boolean | null;
  /** The schedule that the guard holds back, if this node is the leader. */
  readonly held: {
    readonly hash: string;
    readonly before: number;
    readonly after: number;
    readonly apps?: readonly string[];
  } | null;
  readonly containers: readonly ContainerReport[];
  readonly problems: readonly Problem[];
}

export interface OverviewNode extends Omit<NodeReport, 'version' | 'problems'> {
  readonly addr: string;
  readonly liveness: 'alive' | 'suspect' | 'dead';
  readonly leader: boolean;
  /** The node answered this agent's last request. If false, its figures are the last ones, or empty if it is dead. */
  readonly reachable: boolean;
  readonly version: string | null;
  /** Only of a dead node, whose `containers` are empty: what it ran when it last answered. */
  readonly lastContainers?: readonly ContainerReport[];
}

export interface Overview {
  readonly now: number;
  readonly self: string;
  readonly clusterName: string;
  readonly version: string;
  /** The oldest minor version that can use the stored data, and to which a host can therefore return. */
  readonly readableFrom?: string;
  readonly leaderId: string | null;
  readonly epoch: number;
  readonly nodes: readonly OverviewNode[];
  /** Problems of the whole cluster, most serious first. */
  readonly problems: readonly Problem[];
  readonly schedule: {
    readonly hash: string;
    readonly timestamp: number;
    readonly origin: string;
    readonly data: unknown;
  } | null;
}

export interface Plots {
  /** Milliseconds since the epoch, oldest first, on a grid of 2 s. */
  readonly timestamps: readonly number[];
  readonly series: {
    readonly requestsPerMinute: readonly (number | null)[];
    /** By process name. */
    readonly instances: Readonly<Record<string, readonly (number | null)[]>>;
  };
  /** The plots that the schedule declares, in the declared order. */
  readonly plots: readonly PlotFigures[];
}

export interface PlotFigures extends Omit<DeclaredPlot, 'lines'> {
  readonly lines: readonly { readonly title: string; readonly values: readonly (number | null)[] }[];
}
