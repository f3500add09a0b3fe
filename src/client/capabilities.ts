import { type Capability, capabilities, lackOf } from '../base/host-capabilities.ts';
import { isObject } from '../base/json.ts';
import { isUnknownPath } from '../base/older-hosts.ts';
import { accepted, type ClientReply } from './agent.ts';

const otherHost = 'You can ask another host with --to';

/** Undefined: a proxy has replaced the header. */
export function versionIn({ headers }: ClientReply): string | undefined {
  return /^cantal\/(\S+)$/.exec(headers.server?.toString() ?? '')?.[1];
}

/** Why the agent that has sent this reply does not offer the capability. Null: the reply does not show that. */
export function lackIn(reply: ClientReply, capability: Capability): string | null {
  const { status, value } = reply;
  // Version 0.1.0 answers unknown paths with its web page.
  const mayLackRoute = [404, 405, 426].includes(status) || (status === 200 && typeof value === 'string');
  if (!mayLackRoute) return null;
  const version = versionIn(reply);
  const lack = lackOf(version, capability);
  if (lack !== null) return `the agent ${lack}`;
  if (isAnswerOfRoute(reply)) return null;
  const reason = version === undefined ? 'it is too old, or only monitors' : 'it probably only monitors';
  return `the agent does not offer ${capabilities[capability].what}: ${reason}`;
}

/** A route has its own 404 for a thing that does not exist. */
function isAnswerOfRoute({ status, value }: ClientReply): boolean {
  return (
    status === 404 && isObject(value) && typeof value.error === 'string' && !isUnknownPath(value.error, value.code)
  );
}

/**
 * For a capability whose requests an older agent misreads instead of refusing them. If a proxy hides the version,
 * `isAnnounced` decides: whether the reply has a field that came with the capability.
 */
export function requireCapability(reply: ClientReply, capability: Capability, isAnnounced: boolean): void {
  const version = versionIn(reply);
  const isHiddenLack = version === undefined && !isAnnounced;
  const lack = isHiddenLack ? `is too old for ${capabilities[capability].what}` : lackOf(version, capability);
  if (lack !== null) throw new Error(`the agent ${lack}. ${otherHost}`);
}

/** Like `accepted`, for a route that every agent with this capability has. */
export function offered(reply: ClientReply, capability: Capability): unknown {
  const lack = lackIn(reply, capability);
  if (lack !== null) throw new Error(`${lack}. ${otherHost}`);
  return accepted(reply);
}
