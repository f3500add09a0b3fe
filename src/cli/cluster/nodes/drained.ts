import type { AgentClient } from '../../../client/agent.ts';
import { call } from '../../../client/call.ts';
import type { Drained } from '../status/text.ts';

export async function drainedHosts(cluster: Pick<AgentClient, 'get'>): Promise<Drained> {
  // The endpoint has other values only with the parameter `reboots`.
  const entries = Object.entries(await call(cluster, 'GET /v1/drained'));
  return Object.fromEntries(entries.filter(([, reason]) => typeof reason === 'string'));
}
