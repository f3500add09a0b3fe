import type { AgentClient } from '../../../client/agent.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { statusText } from './status-text.ts';

/** `verwalter status`. Returns the exit code. */
export async function printStatus(agent: AgentClient, json: boolean): Promise<number> {
  const status = await call(agent, 'GET /v1/status');
  const { problems } = await call(agent, 'GET /v1/problems');
  const { text, fine } = statusText(status, Date.now(), problems);
  process.stdout.write(json ? `${JSON.stringify(status, null, 2)}\n` : text);
  return fine ? exits.fine : exits.notFine;
}
