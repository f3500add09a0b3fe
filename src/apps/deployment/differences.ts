// Prints how a release differs from the one that serves.

import type { AgentClient } from '../../client/agent.ts';
import type { Comparison } from '../changes/compare.ts';

export function changeLines(changes: readonly string[]): readonly string[] {
  return changes.map((change, index) => `  ${(index === 0 ? 'change' : '').padEnd(8)}${change}`);
}

/** Compares two releases of the cluster. Null: the agent cannot, which must not disturb a deployment. */
export async function keptComparison(
  client: Pick<AgentClient, 'get'>,
  app: string,
  from: number,
  to: number,
): Promise<Comparison | null> {
  const reply = await client.get(`/v1/apps/${app}/changes?from=${from}&to=${to}`).catch(() => null);
  const found = reply?.status === 200 ? (reply.value as Comparison | null) : null;
  return found?.changes ? found : null;
}

export function plannedLines(from: number, changes: readonly string[]): readonly string[] {
  if (changes.length === 0) return [`No difference from r${from}, which serves.`];
  return [`Differences from r${from}, which serves:`, ...changes.map((change) => `  ${change}`)];
}
