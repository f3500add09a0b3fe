import { type AgentClient, accepted } from '../../../client/agent.ts';
import { exits } from '../../../client/exits.ts';
import { statusText } from './status-text.ts';

/** `verwalter status`. Returns the exit code. */
export async function printStatus(agent: AgentClient, json: boolean): Promise<number> {
  const status = accepted(await agent.get('/v1/status'));
  // Older agents do not have this path.
  const listed = await agent.get('/v1/problems');
  const problems = listed.status === 200 ? (listed.value as { readonly problems: never }).problems : [];
  const { text, fine } = statusText(status as never, Date.now(), problems);
  process.stdout.write(json ? `${JSON.stringify(status, null, 2)}\n` : text);
  return fine ? exits.fine : exits.notFine;
}
