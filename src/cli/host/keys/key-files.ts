// Edits the files with the keys that all hosts share. Each edit can be repeated.
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import { entriesOfText, sortOut } from '../../../agent/records/stored.ts';
import { ensureText } from '../../../apps/setup/files.ts';
import { hostSettingsFile, trustDeployKeys } from '../../../apps/setup/host-files.ts';
import type { Phase } from '../../../apps/setup/key-change.ts';
import { keyFileOf } from '../../../apps/setup/keys.ts';
import { readTextFile } from '../../../base/text-file.ts';
import type { KeyFolders } from '../../../features/access/deploy-key.ts';
import { keysOfText, privateKeyText, publicLineOf } from '../../../ssh/private-key.ts';
import { keyText } from '../../../ssh/public-key.ts';
import { loadShares } from '../../../sync/placer/config.ts';

/** The list of keys after a phase. No phase undoes a later one. */
export function keysAfter(phase: Phase, keys: readonly string[], next: string): readonly string[] {
  if (phase === 'accept') return keys.includes(next) ? keys : [...keys, next];
  return phase === 'drop' ? [next] : [next, ...keys.filter((key) => key !== next)];
}

/** Whether the stored records that `keys` verify stay valid with `next` alone. On a full disk, the agent cannot sign them again. */
export function recordsOutlast(text: string, keys: readonly Uint8Array[], next: Uint8Array): boolean {
  const entries = entriesOfText(text);
  return sortOut([next], entries).unverified.length <= sortOut(keys, entries).unverified.length;
}

function textAfter(phase: Phase, file: string, next: string): string {
  return keysAfter(phase, keysOfText(readTextFile(file), file).map(privateKeyText), next).join('');
}

export function changeSecretsKey({ configDir }: KeyFolders, phase: Phase, next: string): void {
  const file = keyFileOf(configDir, 'secrets');
  const text = textAfter(phase, file, next);
  ensureText(file, text, 0o600);
  const settings = parseDocument(readTextFile(hostSettingsFile(configDir)));
  settings.set('secrets_key', publicLineOf(text, file));
  ensureText(hostSettingsFile(configDir), settings.toString({ lineWidth: 0 }));
}

export function changeDeployKey({ configDir, syncDir }: KeyFolders, phase: Phase, next: string): void {
  const file = keyFileOf(configDir, 'deploy');
  const text = textAfter(phase, file, next);
  ensureText(file, text, 0o600);
  trustDeployKeys(syncDir, keysOfText(text, file));
}

/** A share that trusts deploy.key in another way than `setup` writes would keep the former key, or refuse its images. */
export function deployKeyObstacle(folders: KeyFolders): string | null {
  const file = keyFileOf(folders.configDir, 'deploy');
  const keys = keysOfText(readTextFile(file), file).map(({ publicKey }) => keyText(publicKey));
  const odd = loadShares(folders).find(({ share }) =>
    keys.some(
      (key) => share?.keys.has(key) && (share.keys.get(key) !== 'stellwerk-hosts' || !share.masterKeys.has(key)),
    ),
  );
  if (odd === undefined) return null;
  const config = join(folders.syncDir, 'configs', `${odd.name}.yaml`);
  return `${config} must trust deploy.key only by "grant-keys: [stellwerk-hosts]", or not at all`;
}
