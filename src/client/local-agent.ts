import { existsSync } from 'node:fs';
import { agentClient } from './agent.ts';
import { ask } from './call.ts';
import { agentUrl, localAgent } from './target.ts';
import { hostTokens } from './tokens.ts';

const agentFiles = ['/etc/verwalter/verwalter.yaml', hostTokens];
const probeMs = 2_000;

/** Whether this host has an agent. One that is configured counts even while it is stopped, and so does a slow one. */
export async function hasLocalAgent(): Promise<boolean> {
  if (agentFiles.some((file) => existsSync(file))) return true;
  return ask(agentClient(agentUrl(localAgent), null), 'GET /v1/session', { timeoutMs: probeMs }).then(
    () => true,
    (error: Error) => !/ECONNREFUSED|ENETUNREACH|EADDRNOTAVAIL/.test(error.message),
  );
}
