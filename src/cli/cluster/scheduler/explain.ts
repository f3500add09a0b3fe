import * as v from 'valibot';
import { readTextFile } from '../../../base/text-file.ts';
import type { Replied } from '../../../client/call.ts';
import { ask } from '../../../client/call.ts';
import { UsageError } from '../../../client/exits.ts';
import type { Explained } from '../../../verwalter/schedule/explain.ts';
import { explainText } from '../../../verwalter/schedule/explain-text.ts';
import { type AgentOptions, withAgent } from './connect.ts';

export interface ExplainWords extends AgentOptions {
  readonly json?: boolean;
}

export interface ExplainOut {
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
  readonly nowMs: () => number;
}

/** Queries an agent. Exit codes: 0 success, 1 unknown role or node or unreachable agent, 2 bad options. */
export async function explain(
  role: string,
  node: string | null,
  options: ExplainWords,
  { print, complain, nowMs }: ExplainOut,
): Promise<0 | 1 | 2> {
  let reply: Replied<Explained>;
  try {
    reply = await withAgent({ ...options, ...bareSecret(options) }, 'announced-project', (agent) =>
      ask(agent, 'GET /v1/explain/:role', { params: { role } }),
    );
  } catch (error) {
    complain((error as Error).message);
    return error instanceof UsageError ? 2 : 1;
  }
  if (!reply.ok) {
    const said = reply.refusal.error;
    const hint = reply.status === 401 ? ' (--token-file)' : '';
    complain(`${typeof said === 'string' ? said : `the agent answers ${reply.status}`}${hint}`);
    return 1;
  }
  const body = reply.value;
  if (!isExplained(body)) {
    complain('the answer is not understood; is it an agent of this version?');
    return 1;
  }
  const hosts = Object.keys(body.nodes);
  if (node !== null && !hosts.includes(node)) {
    complain(`there is no host "${node}"; there ${hosts.length === 1 ? 'is' : 'are'} ${hosts.join(', ') || 'none'}`);
    return 1;
  }
  if (options.json !== true) print(explainText(body, node, nowMs()));
  else if (node === null) print(`${JSON.stringify(body, null, 2)}\n`);
  else
    print(
      `${JSON.stringify({ ...body, nodes: only(body.nodes, node), metrics: only(body.metrics, node) }, null, 2)}\n`,
    );
  return 0;
}

function only<T>(record: Readonly<Record<string, T>> | null, key: string): Record<string, T> | null {
  if (record === null) return null;
  const value = Object.hasOwn(record, key) ? record[key] : undefined;
  return value === undefined ? {} : { [key]: value };
}

/** If the first line of the token file is a secret alone, this command ignores the other lines. */
function bareSecret({ tokenFile, as: name }: ExplainWords): { readonly secret?: string } {
  if (tokenFile === undefined || name !== undefined) return {};
  try {
    const first = readTextFile(tokenFile).split('\n')[0]?.trim() ?? '';
    return /^[^\s#]\S*$/.test(first) ? { secret: first } : {};
  } catch (error) {
    throw new UsageError(`--token-file: ${(error as Error).message}`);
  }
}

function isExplained(value: unknown): boolean {
  const list = v.array(v.unknown());
  return v.is(
    v.object({
      role: v.string(),
      hash: v.string(),
      timestamp: v.number(),
      nodes: v.object({}),
      changes: list,
      missing: list,
    }),
    value,
  );
}
