import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';
import { generateKey, privateKeyText } from '../../ssh/private-key.ts';
import { ensureText } from './files.ts';

/** Private keys in the format of OpenSSH. They are the same on all hosts of a cluster. */
export type AppKeys = {
  /** Opens the secrets of apps. */
  readonly secrets: string;
  /** Signs root's uploads and people's rights to upload. Only the shares /apps and /releases accept it. */
  readonly deploy: string;
};

export const keyNames = ['secrets', 'deploy'] as const;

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
