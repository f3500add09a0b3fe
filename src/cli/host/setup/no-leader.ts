import type { AgentClient } from '../../../client/agent.ts';
import { callOrNull } from '../../../client/call.ts';

/** The command has already failed, so it does not wait long for the details. */
const answerMs = 10_000;

/** Explains why none of the living `hosts` leads. */
export async function noLeaderText(
  agent: Pick<AgentClient, 'get'>,
  hosts: readonly string[],
  tokenFile: string | undefined | null,
): Promise<string> {
  const error = (await callOrNull(agent, 'GET /v1/status', { timeoutMs: answerMs }))?.errors?.scheduler_load;
  const quote = error === undefined ? ' ' : `\nThe scheduler of this host does not load: ${error}\n`;
  return (
    `the cluster has no leader. These hosts are alive: ${hosts.join(', ')}. A leader needs a scheduler without errors, and more than half of all hosts.` +
    `${quote}See: verwalter status --token-file ${tokenFile}`
  );
}
