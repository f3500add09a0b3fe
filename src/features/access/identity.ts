import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { shortHostname } from '../../base/short-hostname.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readTokens, type Token } from '../../http/access/token.ts';
import { isWeakKey, isWeakSecret, openToAll } from './secret-files.ts';

export interface IdentityOptions {
  readonly host: string;
  readonly hostname?: string;
  readonly name?: string | undefined;
  readonly machineId?: string | undefined;
  readonly clusterKeyFile?: string | undefined;
  /** Take part in a network without a key. */
  readonly openCluster?: boolean;
  readonly tokenFile?: string | undefined;
  /** Talks to other nodes over UDP. */
  readonly gossips: boolean;
}

/** The identity of this node and the secrets that it shares with other nodes. */
export interface Identity {
  /** 32 hex digits. */
  readonly id: string;
  /** The short host name, which is this node's key in a schedule. */
  readonly hostname: string;
  readonly name: string;
  readonly keys: readonly Buffer[];
  readonly tokenFile: string | undefined;
  readonly tokens: readonly Token[];
  readonly warnings: readonly string[];
}

/** Throws if a secret is invalid (with file and line), or if the agent would be exposed to a network without one. */
export function readIdentity(options: IdentityOptions): Identity {
  const { id, random } = options.machineId === undefined ? readMachineId() : { id: options.machineId, random: false };
  const hostname = options.hostname ?? shortHostname();
  const open = options.gossips && options.clusterKeyFile === undefined && !isLoopback(options.host);
  if (open && options.openCluster !== true) {
    throw new Error(
      `--host ${options.host} is no loopback address: give a file with the cluster’s key (--cluster-key-file, of cantal-agent --cluster-key), or others could join this cluster or become its leader (--open-cluster allows them to)`,
    );
  }
  const keys = options.clusterKeyFile === undefined ? [] : readKeys(options.clusterKeyFile);
  const tokens = options.tokenFile === undefined ? [] : readTokens(readTextFile(options.tokenFile), options.tokenFile);
  return {
    id,
    hostname,
    name: options.name ?? hostname,
    keys,
    tokenFile: options.tokenFile,
    tokens,
    warnings: [
      ...secretProblems(options, keys, tokens),
      ...(random ? ['/etc/machine-id cannot be used; the id of this host is random for this start'] : []),
      ...(open
        ? ['--open-cluster: no cluster key, whoever reaches this host may join the cluster and become its leader']
        : []),
    ],
  };
}

export function isLoopback(host: string): boolean {
  return host === 'localhost' || (isIP(host) === 4 && host.startsWith('127.')) || host === '::1';
}

/** Reads machine-id(5). Falls back to a random id that lasts until the next start. */
export function readMachineId(): { readonly id: string; readonly random: boolean } {
  try {
    const text = readFileSync('/etc/machine-id', 'utf8').trim();
    if (/^[0-9a-f]{32}$/.test(text)) return { id: text, random: false };
  } catch {
    // Treat an unreadable file as missing.
  }
  return { id: randomBytes(16).toString('hex'), random: true };
}

/** The agent only warns, because it must still start after an upgrade. `stellwerk setup` rejects such files. */
export function secretProblems(
  { clusterKeyFile, tokenFile }: Pick<IdentityOptions, 'clusterKeyFile' | 'tokenFile'>,
  keys: readonly Uint8Array[],
  tokens: readonly Token[],
): readonly string[] {
  const open = [...new Set([clusterKeyFile, tokenFile])].flatMap((file) => (file === undefined ? [] : openToAll(file)));
  const weak = tokens.filter(({ secret }) => isWeakSecret(secret)).map(({ name }) => name);
  return [
    ...open.filter((problem) => problem !== null),
    ...(keys.some(isWeakKey)
      ? [`${clusterKeyFile}: a key in it is easy to guess; replace it with the output of: openssl rand -hex 32`]
      : []),
    ...(weak.length > 0
      ? [
          `${tokenFile}: easy to guess: the secret of ${weak.join(', ')}; replace it with the output of: openssl rand -hex 16`,
        ]
      : []),
  ];
}

/** Hex keys of at least 16 bytes, one per line; throws with file and line. */
export function readKeys(file: string): Buffer[] {
  const keys = readTextFile(file)
    .split('\n')
    .flatMap((line, index) => {
      const text = line.trim();
      if (text === '' || text.startsWith('#')) return [];
      if (!/^([0-9a-f]{2}){16,}$/i.test(text)) {
        throw new Error(`${file}:${index + 1}: a key is at least 32 hex digits (make one with: openssl rand -hex 32)`);
      }
      return [Buffer.from(text, 'hex')];
    });
  if (keys.length === 0) throw new Error(`${file}: no key in it (make one with: openssl rand -hex 32)`);
  return keys;
}
