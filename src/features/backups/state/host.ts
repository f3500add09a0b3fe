import { existsSync, lstatSync, readFileSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { parse } from 'yaml';
import { isPresent } from '../../../base/is-present.ts';
import { isObject, parseJson } from '../../../base/json.ts';
import { shortHostname } from '../../../base/short-hostname.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { certificatesFolder, refuseLinkedCertificates } from './certificates.ts';
import { isBelow, type Manifest } from './manifest.ts';

/** The files of a host that belong to Stellwerk. `base` is "/", or the folder with another system. */

export const agentConfigFile = '/etc/verwalter/verwalter.yaml';

const usualRoots = [
  '/etc/verwalter',
  '/etc/lithos',
  '/etc/cantal',
  '/etc/stellwerk',
  '/etc/default/stellwerk-agent',
  '/etc/default/lithos-tree',
  '/etc/default/cantal-agent',
  '/var/lib/verwalter',
  '/var/lib/cantal',
  certificatesFolder,
];

/** Options of the agent that name a file or folder with keys or state. */
const pathOptions = ['cluster-key-file', 'token-file', 'storage-dir', 'carbon-dir', 'sync-dir'];

/** Returns all Stellwerk paths on this host, including those that verwalter.yaml relocates. */
export function rootsOf(base: string, included: readonly string[]): readonly string[] {
  refuseLinkedCertificates(base);
  const options = agentOptions(base);
  const named = pathOptions.flatMap((name) => (typeof options[name] === 'string' ? [options[name]] : []));
  const master = options['lithos-master'];
  if (typeof master === 'string') named.push(dirname(master));
  const all = [...usualRoots, ...named.filter((path) => path.startsWith('/')), ...included].map((path) =>
    resolve(path),
  );
  const found = [...new Set(all)].filter((path) => path !== '/' && isPresent(join(base, path)));
  const present = [...new Set(found.flatMap((path) => [path, ...targetOfLink(base, path)]))];
  // Omit paths that are inside another listed folder.
  return present.filter((path) => !present.some((other) => other !== path && isBelow(path, other)));
}

/** A folder may be a link to another disk. Then the backup needs both. */
function targetOfLink(base: string, path: string): readonly string[] {
  const place = join(base, path);
  if (!lstatSync(place).isSymbolicLink()) return [];
  const target = `/${relative(realpathSync(base), realpathSync(place))}`;
  return target.startsWith('/..') ? [] : [target];
}

/** The keys of verwalter.yaml, or of its `saved` text; `_` and `-` are the same. Empty if there is none or it cannot be read. */
export function agentOptions(base: string, saved?: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = parse(saved ?? readTextFile(join(base, agentConfigFile)));
    if (!isObject(value)) return {};
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key.replaceAll('_', '-'), each]));
  } catch {
    return {};
  }
}

/** Null: the host has none. */
export function machineIdOf(base: string): string | null {
  const given = agentOptions(base)['machine-id'];
  if (typeof given === 'string') return given;
  try {
    return readFileSync(join(base, '/etc/machine-id'), 'utf8').trim() || null;
  } catch {
    return null;
  }
}

export function isMachineOf(base: string, { machineId }: Manifest): boolean {
  return machineId !== null && machineId === machineIdOf(base);
}

/** The name of the host in its cluster. */
export function hostnameOf(base: string): string {
  const { hostname } = agentOptions(base);
  if (typeof hostname === 'string') return hostname;
  const file = join(base, '/etc/hostname');
  return base !== '/' && existsSync(file) ? firstLabel(readTextFile(file).trim()) : shortHostname();
}

function firstLabel(name: string): string {
  return name.split('.')[0] ?? name;
}

export function storageDirOf(base: string): string {
  const given = agentOptions(base)['storage-dir'];
  return join(base, typeof given === 'string' ? given : '/var/lib/verwalter');
}

/** Whether this host knows other nodes, and is neither the saved host nor its replacement of the same name. */
export function isOtherMember(base: string, manifest: Manifest): boolean {
  if (isMachineOf(base, manifest) || firstLabel(manifest.hostname) === firstLabel(hostnameOf(base))) return false;
  try {
    const peers = parseJson(readTextFile(join(storageDirOf(base), 'peers.json')));
    return isObject(peers) && Array.isArray(peers.ip_addresses) && peers.ip_addresses.length > 0;
  } catch {
    return false;
  }
}

export interface Names {
  nameOf(id: number): string | null;
  idOf(name: string): number | null;
}

/** Reads /etc/passwd or /etc/group. Both have the name in the first field and the id in the third. */
export function namesOf(base: string, file: 'passwd' | 'group'): Names {
  const byName = new Map<string, number>();
  const byId = new Map<number, string>();
  const path = join(base, 'etc', file);
  for (const line of existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []) {
    const [name = '', , id = ''] = line.split(':');
    if (name === '' || !/^\d+$/.test(id)) continue;
    byName.set(name, Number(id));
    if (!byId.has(Number(id))) byId.set(Number(id), name);
  }
  return { nameOf: (id) => byId.get(id) ?? null, idOf: (name) => byName.get(name) ?? null };
}
