import { readTextFile } from '../../../base/text-file.ts';
import { errorOf } from '../../../client/agent.ts';
import { ask } from '../../../client/call.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { type AgentOptions, withAgent } from './connect.ts';

export interface ActionOptions extends AgentOptions {
  readonly wait: boolean;
  /** Seconds. */
  readonly deadline: number;
  readonly key?: string;
  readonly json: boolean;
}

const graceMs = 10_000;

const unanswered =
  'the scheduler has processed the action without an answer, so it is not known whether it did anything; ' +
  'to check: stellwerk status\n';

/** `verwalter action`. Returns the exit code. */
export async function sendAction(text: string, options: ActionOptions): Promise<number> {
  const action = readAction(text);
  const name = options.wait ? 'POST /v1/wait_action' : 'POST /v1/action';
  const reply = await withAgent(options, 'this-host', (agent) =>
    ask(agent, name, {
      query: { deadline: options.deadline },
      body: action,
      timeoutMs: options.deadline * 1000 + graceMs,
      headers: options.key === undefined ? {} : { 'idempotency-key': options.key },
    }),
  );
  if (reply.status === 307) throw new Error(`this host is not the leader; ask ${reply.headers.location}`);
  if (!reply.ok) throw new Error(errorOf(reply));
  if (reply.status === 200 || options.json) process.stdout.write(`${JSON.stringify(reply.value)}\n`);
  if (reply.status !== 200) process.stderr.write(unanswered);
  return exits.fine;
}

function readAction(text: string): unknown {
  try {
    return JSON.parse(text === '-' ? readTextFile(0) : text);
  } catch (error) {
    throw new UsageError(`the action is not JSON: ${(error as Error).message}`);
  }
}
