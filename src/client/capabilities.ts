import { type Capability, capabilities, lackOf } from '../base/host-capabilities.ts';
import { accepted, type ClientReply } from './agent.ts';

/** Why the agent that has sent this reply does not offer the capability. Null: the reply does not show that. */
export function lackIn({ status, headers, value }: ClientReply, capability: Capability): string | null {
  // Version 0.1.0 answers unknown paths with its web page.
  const lacksRoute = [404, 405, 426].includes(status) || (status === 200 && typeof value === 'string');
  if (!lacksRoute) return null;
  // A proxy may have replaced the header.
  const version = /^cantal\/(\S+)$/.exec(headers.server?.toString() ?? '')?.[1];
  const lack = lackOf(version, capability);
  if (lack !== null) return `the agent ${lack}`;
  const reason = version === undefined ? 'it is too old, or only monitors' : 'it probably only monitors';
  return `the agent does not offer ${capabilities[capability].what}: ${reason}`;
}

/** Like `accepted`, for a route that every agent with this capability has. */
export function offered(reply: ClientReply, capability: Capability): unknown {
  const lack = lackIn(reply, capability);
  if (lack !== null) throw new Error(`${lack}. You can ask another host with --to`);
  return accepted(reply);
}
