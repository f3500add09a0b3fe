import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';
import { type PrivateKey, parsePrivateKeys } from '../../ssh/private-key.ts';
import { generateKey, pack } from '../../ssh/signature.ts';
import { ensureText } from './files.ts';

/** Private keys in the format of OpenSSH. They are the same on all hosts of a cluster. */
export type AppKeys = {
  /** Opens the secrets of apps. */
  readonly secrets: string;
  /** Signs root's uploads and people's rights to upload. Only the shares /apps and /releases accept it. */
  readonly deploy: string;
};

export const keyNames = ['secrets', 'deploy'] as const;
const keyType = 'ssh-ed25519';

export function keyFileOf(configDir: string, name: keyof AppKeys): string {
  return join(configDir, `${name}.key`);
}

export function newAppKeys(): AppKeys {
  return { secrets: privateKeyText(generateKey()), deploy: privateKeyText(generateKey()) };
}

/** Leaves out the keys that are missing, or that this user may not read. */
export function readAppKeys(configDir: string): Partial<AppKeys> {
  const entries = keyNames.flatMap((name) => {
    try {
      return [[name, readTextFile(keyFileOf(configDir, name))]];
    } catch (error) {
      if (['ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
      throw error;
    }
  });
  return Object.fromEntries(entries);
}

/** Keeps a copy of a replaced key, because secrets may still be sealed for it. Returns whether anything changed. */
export function writeAppKeys(configDir: string, keys: AppKeys): boolean {
  const before = readAppKeys(configDir);
  const changed = keyNames.filter((name) => before[name] !== keys[name]);
  for (const name of changed) {
    const file = keyFileOf(configDir, name);
    if (before[name] !== undefined) ensureText(`${file}.old`, before[name], 0o600);
    ensureText(file, keys[name], 0o600);
  }
  return changed.length > 0;
}

/** The key file with which root signs on a host, unless a variable names another key. */
export function hostIdentity(env: NodeJS.ProcessEnv, configDir = '/etc/verwalter'): string | undefined {
  if (env.STELLWERK_SYNC_KEY || env.CIRUELA_KEY) return undefined;
  const file = keyFileOf(configDir, 'deploy');
  return process.geteuid?.() === 0 && existsSync(file) ? file : undefined;
}

export function publicKeyLine(publicKey: Uint8Array): string {
  return `${keyType} ${pack(keyType, publicKey).toString('base64')}`;
}

/** Of the first key in the text. `file` is for the error message. */
export function publicLineOf(privateText: string, file: string): string {
  const parsed = parsePrivateKeys(privateText);
  if ('problem' in parsed) throw new Error(`${file}: ${parsed.problem}`);
  return publicKeyLine(parsed.keys[0]!.publicKey);
}

/** PROTOCOL.key of OpenSSH, without a passphrase. A host need not have ssh-keygen. */
function privateKeyText({ seed, publicKey }: PrivateKey): string {
  const checkNumbers = Buffer.alloc(8);
  const body = Buffer.concat([checkNumbers, pack(keyType, publicKey, Buffer.concat([seed, publicKey]), '')]);
  const padding = Uint8Array.from({ length: -body.length & 7 }, (_, index) => index + 1);
  const keyCount = Uint8Array.of(0, 0, 0, 1);
  const bytes = Buffer.concat([
    Buffer.from('openssh-key-v1\0'),
    pack('none', 'none', ''),
    keyCount,
    pack(pack(keyType, publicKey), Buffer.concat([body, padding])),
  ]);
  const label = 'OPENSSH PRIVATE KEY';
  return `-----BEGIN ${label}-----\n${bytes.toString('base64').replace(/.{1,70}/g, '$&\n')}-----END ${label}-----\n`;
}
