import type { AgentClient } from '../../../client/agent.ts';
import { clearTextRefusal, mayGetToken } from '../../../client/clear-text.ts';
import type { ClusterOptions } from '../../../client/cluster.ts';
import { UsageError } from '../../../client/exits.ts';
import { singleAgent } from '../../../client/single-agent.ts';
import { agentUrl, localAgent } from '../../../client/target.ts';
import { secretOf } from '../../../client/tokens.ts';
import { clearTextTargets } from '../../remote/clusters/file.ts';
import { connectTo } from '../../remote/connect.ts';
import type { Preference } from '../../remote/options.ts';
import { destinationOf } from '../../remote/targets.ts';

export interface AgentOptions extends ClusterOptions {
  readonly url?: string;
  /** The token for `url` and for the agent of this host, if the command has read it already. */
  readonly secret?: string;
}

export interface Agent extends AgentClient {
  readonly target: string;
}

/**
 * Runs a function with the agent of a `verwalter` command. --to and the project work as for all commands. With --url
 * or on this host, the token is sent only if --token-file names it or a local agent requires it.
 */
export async function withAgent<T>(
  options: AgentOptions,
  preference: Preference,
  run: (agent: Agent) => Promise<T>,
): Promise<T> {
  const { to, url, tokenFile } = options;
  const destination = to === undefined && url !== undefined ? null : await destinationOf({ to }, preference);
  if (destination === null || (to === undefined && destination.targets.length === 0)) {
    const target = url === undefined ? agentUrl(localAgent) : checkedUrl(url);
    const secret = options.secret ?? (tokenFile === undefined ? null : secretOf(tokenFile, options.as));
    if (secret !== null && !mayGetToken(target, clearTextTargets())) throw clearTextRefusal(target);
    return run({ ...singleAgent(target, secret), target });
  }
  const cluster = await connectTo(options, destination, preference === 'this-host');
  try {
    return await run({ ...cluster, target: cluster.targets()[0] ?? '' });
  } finally {
    cluster.close();
  }
}

function checkedUrl(url: string): string {
  if (URL.canParse(url) && /^https?:$/.test(new URL(url).protocol)) return url;
  throw new UsageError(`--url ${url}: not an address such as http://127.0.0.1:8379; for other forms, use --to`);
}
