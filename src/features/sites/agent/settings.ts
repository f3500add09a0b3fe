import type { AgentOptions } from '../../../agent/options/agent.ts';
import { type JoinTarget, parseJoin } from '../../../cluster/discovery.ts';
import type { BodyOf } from '../../../http/endpoint.ts';
import { isLoopback, readKeys } from '../../access/identity.ts';
import { type Stored, unlinked } from '../records.ts';

export interface Settings {
  readonly name: string;
  readonly keys: readonly Uint8Array[];
  /** Names the keys in messages. */
  readonly keySource: string;
  readonly targets: readonly JoinTarget[];
}

export type LinkOptions = Pick<
  AgentOptions,
  'host' | 'port' | 'datacenter' | 'datacenterJoin' | 'datacenterKeyFile' | 'datacenterPort'
>;

export function linkPortOf({ port, datacenterPort }: LinkOptions): number {
  return datacenterPort ?? (port + 4 > 65_535 ? 0 : port + 4);
}

export function storedSettings({ name, keys, targets }: Stored): Settings | null {
  if (name === null || keys.length === 0) return null;
  return {
    name,
    keys: keys.map((key) => Buffer.from(key, 'hex')),
    keySource: 'stellwerk sites',
    targets: targets.flatMap((target) => parseJoin(target) ?? []),
  };
}

/** Null without --datacenter. Throws if the options are incomplete or the key file is invalid. */
export function optionSettings(options: LinkOptions): Settings | null {
  const { host, datacenter: name, datacenterJoin: targets, datacenterKeyFile: file } = options;
  if (name === undefined) {
    if (targets.length === 0 && file === undefined) return null;
    throw new Error('--datacenter-join and --datacenter-key-file need the name of this data centre (--datacenter)');
  }
  if (file !== undefined) return { name, targets, keys: readKeys(file), keySource: file };
  if (isLoopback(host)) return { name, targets, keys: [new Uint8Array(32)], keySource: '--datacenter-key-file' };
  throw new Error(`--host ${host} is no loopback address: --datacenter needs a key (--datacenter-key-file)`);
}

export type LinkChange = BodyOf<'POST /v1/link'>;

/** Returns the new record, or what is wrong with the change. */
export function changed(stored: Stored, change: LinkChange, newKey: () => string): Stored | string {
  if (change.off === true) return unlinked;
  const { name = stored.name, key, join = [], leave = [], forget = [] } = change;
  // Nodes with different names drop each other's packets, so a change that missed a node would cut it off.
  if (stored.name !== null && name !== stored.name)
    return `this data centre is called ${stored.name}; to rename it, first run: stellwerk sites off`;
  if (name === null && (key !== undefined || join.length > 0))
    return 'give this data centre a name: stellwerk sites name NAME';
  const unknown = leave.find((target) => !stored.targets.includes(target));
  if (unknown !== undefined) return `${unknown} is not among the addresses: ${stored.targets.join(', ') || 'none'}`;
  const keys = [...new Set([...(key === undefined ? [] : [key]), ...stored.keys])];
  if (name !== null && keys.length === 0) keys.push(newKey());
  return {
    name,
    keys: change.dropOldKeys === true ? keys.slice(0, 1) : keys,
    targets: [...new Set([...stored.targets, ...join])].filter((target) => !leave.includes(target)),
    forgotten: [...new Set([...stored.forgotten, ...forget])],
  };
}
