import { isObject, type Json } from '../../base/json.ts';
import { type JoinTarget, parseJoin } from '../../cluster/discovery.ts';
import { siteNamePattern, siteNameRule } from '../../datacenters/report.ts';
import { isLoopback, readKeys } from '../access/identity.ts';
import type { AgentOptions } from '../options/agent.ts';

/** The shared record that `stellwerk sites` sets. */
export const linkRecord = 'datacenter/self';

export type Stored = {
  readonly name: string | null;
  /** In hex. The first one dials. */
  readonly keys: readonly string[];
  /** HOST:PORT */
  readonly targets: readonly string[];
  readonly forgotten: readonly string[];
};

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

function texts(value: Json | undefined): readonly string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}

export function readStored(value: Json): Stored {
  const { name, keys, targets, forgotten } = isObject(value) ? value : {};
  return {
    name: typeof name === 'string' ? name : null,
    keys: texts(keys),
    targets: texts(targets),
    forgotten: texts(forgotten),
  };
}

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

/** The body of POST /v1/link. */
export interface LinkChange {
  readonly name?: string | undefined;
  /** Becomes the first key. */
  readonly key?: string | undefined;
  readonly dropOldKeys?: boolean | undefined;
  readonly join?: readonly string[] | undefined;
  readonly leave?: readonly string[] | undefined;
  readonly forget?: readonly string[] | undefined;
  readonly off?: boolean | undefined;
}

/** Returns the new record, or what is wrong with the change. */
export function changed(stored: Stored, body: Json, newKey: () => string): Stored | string {
  const change = isObject(body) ? body : {};
  if (change.off === true) return readStored(null);
  const { name = stored.name, key } = change;
  const [join, leave, forget] = [texts(change.join), texts(change.leave), texts(change.forget)];
  if (name !== null && (typeof name !== 'string' || !siteNamePattern.test(name))) return siteNameRule;
  if (!forget.every((site) => siteNamePattern.test(site))) return siteNameRule;
  // Nodes with different names drop each other's packets, so a change that missed a node would cut it off.
  if (stored.name !== null && name !== stored.name)
    return `this data centre is called ${stored.name}; to rename it, first run: stellwerk sites off`;
  if (name === null && (key !== undefined || join.length > 0))
    return 'give this data centre a name: stellwerk sites name NAME';
  if (key !== undefined && (typeof key !== 'string' || !/^([0-9a-f]{2}){16,64}$/.test(key)))
    return 'a key is 32 to 128 hex digits; stellwerk sites key prints that of a data centre';
  // A file would let the holder of a token read lines of any file in the problems of the links.
  const invalid = join.find((target) => target.startsWith('@') || parseJoin(target) === null);
  if (invalid !== undefined) return `${invalid}: expected HOST or HOST:PORT`;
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
