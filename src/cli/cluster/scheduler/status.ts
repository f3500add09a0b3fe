import { type AgentClient, accepted } from '../../../client/agent.ts';
import { exits } from '../../../client/exits.ts';
import { statusText } from './status-text.ts';

/** `verwalter status`. Returns the exit code. */
export async function printStatus(agent: AgentClient, json: boolean): Promise<number> {
  const status = accepted(await agent.get('/v1/status'));
  const { problems } = accepted(await agent.get('/v1/problems')) as { readonly problems: never };
  const { text, fine } = statusText(status as never, Date.now(), problems);
  process.stdout.write(json ? `${JSON.stringify(status, null, 2)}\n` : text);
  return fine ? exits.fine : exits.notFine;
}
