// What a command does at a host with another minor version: it reads, but changes nothing.
import { version } from '../base/version.ts';
import { versionMismatch } from '../base/versions.ts';
import type { AgentClient, ClientReply } from './agent.ts';
import { ask } from './call.ts';
import { upgradeRefusal } from './upgrade-rule.ts';

/** Says which of the two to upgrade. Null: the agent that has sent this reply fits, or a proxy hides its version. */
export function mismatchIn({ headers }: ClientReply): string | null {
  return versionMismatch(version, /^cantal\/(\S+)$/.exec(headers.server?.toString() ?? '')?.[1]);
}

/** During an upgrade, the host that was asked may be one that does not refuse changes yet. */
export async function mismatchRefusal(agent: AgentClient, mismatch: string): Promise<Error> {
  const reply = await ask(agent, 'GET /v1/overview', { query: { brief: true } });
  // The answer of another version may have another form.
  const nodes = (reply.ok ? reply.value?.nodes : null) ?? [];
  const hosts = nodes.map((node) => ({ ...node, version: node.version ?? '', isSilent: node.liveness === 'dead' }));
  return new Error(upgradeRefusal(hosts) ?? mismatch);
}
