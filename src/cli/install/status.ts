import * as v from 'valibot';
import type { OverviewNode } from '../../agent/overview/api.ts';
import type { Problem } from '../../agent/problems/model/problem.ts';
import type { AppView, JobView, ProcessView, StorageView } from '../../apps/model/api.ts';
import { isObject } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import { statusShape } from './messages.ts';

/** The fields of `stellwerk status --json` that the commands for hosts read. */
export interface ClusterStatus {
  /** Of the agent that was asked. */
  readonly version: string;
  /** The oldest minor version that can use the stored data. Absent: the preceding one. */
  readonly readableFrom?: string | undefined;
  readonly leader: string | null;
  readonly nodes: readonly Pick<OverviewNode, 'hostname' | 'addr' | 'liveness' | 'reachable' | 'version'>[];
  readonly problems: readonly (Pick<Problem, 'kind' | 'severity' | 'message' | 'host' | 'sandbox' | 'role'> &
    Partial<Pick<Problem, 'app' | 'silencedUntil'>>)[];
  readonly apps: readonly (Pick<AppView, 'name' | 'removing' | 'standby'> & {
    readonly processes: readonly Pick<ProcessView, 'name' | 'wanted' | 'ready'>[];
    readonly jobs?: readonly Pick<JobView, 'name' | 'last'>[];
    readonly storage?: readonly Pick<StorageView, 'name' | 'host' | 'copies'>[];
  })[];
  /** The reasons by host. */
  readonly drained?: Readonly<Record<string, string>>;
}

/** Returns the JSON object in the output of a command, which may also have notes. */
export function jsonIn(output: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(output.split('\n').find((line) => line.startsWith('{')) ?? '');
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

export function readStatus(output: string): ClusterStatus | null {
  return (
    tryParse(
      v.custom<ClusterStatus>((value) => v.is(statusShape, value)),
      jsonIn(output),
    ) ?? null
  );
}

/** The hosts of the cluster that the command line does not name. */
export function otherMembers({ nodes }: ClusterStatus, named: readonly string[]): ClusterStatus['nodes'] {
  return nodes.filter(({ hostname }) => !named.includes(hostname));
}
