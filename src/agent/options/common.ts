import type { JsonObject } from '../../base/json.ts';
import type { AgentOptions } from './agent.ts';

/** Options that must be equal on all hosts of a cluster, by their names in verwalter.yaml. New hosts copy them. */
export const commonOptions = {
  port: 'port',
  'cluster-name': 'clusterName',
  network: 'network',
  'peer-tls': 'peerTls',
} as const satisfies Readonly<Record<string, keyof AgentOptions>>;

export function commonOptionsOf(options: AgentOptions): JsonObject {
  return Object.fromEntries(Object.entries(commonOptions).map(([name, attribute]) => [name, options[attribute]]));
}
