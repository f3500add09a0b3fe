import { existsSync } from 'node:fs';
import { agentClient } from './agent.ts';
import { agentUrl, localAgent } from './target.ts';
import { hostTokens } from './tokens.ts';

const agentFiles = ['/etc/verwalter/verwalter.yaml', hostTokens];
const probeMs = 2_000;

/** Whether this host has an agent. One that is configured counts even while it is stopped, and so does a slow one. */
export async function hasLocalAgent(): Promise<boolean> {
  if (agentFiles.some((file) => existsSync(file))) return true;
  return agentClient(agentUrl(localAgent), null)
    .get('/v1/session', probeMs)
    .then(
      () => true,
      (error: Error) => !/ECONNREFUSED|ENETUNREACH|EADDRNOTAVAIL/.test(error.message),
    );
}
