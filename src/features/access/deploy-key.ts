import { keyFileOf } from '../../apps/setup/keys.ts';
import { type PrivateKey, readPrivateKeys } from '../../ssh/private-key.ts';
import { keyText } from '../../ssh/public-key.ts';
import { type Signed, signText } from '../../ssh/signature.ts';
import { loadShares } from '../../sync/placer/config.ts';

/** The shares that `setup` writes. */
export const appShares: readonly string[] = ['apps', 'releases'];

export interface KeyFolders {
  readonly configDir: string;
  readonly syncDir: string;
  readonly lithosMaster: string;
}

export interface DeployAuthority {
  /** Null: the agent cannot read deploy.key, or an administrator has taken it out of the shares of apps. */
  readonly sign: ((text: string) => Signed) | null;
  /** No share of this host needs the signature of another key. */
  readonly isEnough: boolean;
}

/** The first one signs. Empty: this host is not set up for apps, or the agent may not read the file. */
export function deployKeys(configDir: string): readonly PrivateKey[] {
  const read = readPrivateKeys(keyFileOf(configDir, 'deploy'));
  return 'keys' in read ? read.keys : [];
}

export function deployAuthority(folders: KeyFolders): DeployAuthority {
  const [key] = deployKeys(folders.configDir);
  if (key === undefined) return { sign: null, isEnough: false };
  const shares = loadShares(folders);
  const trusting = shares.filter(({ share }) => share?.masterKeys.has(keyText(key.publicKey))).map(({ name }) => name);
  const isTrusted = appShares.every((name) => trusting.includes(name));
  return {
    sign: isTrusted ? (text) => signText(text, key) : null,
    isEnough: isTrusted && trusting.length === shares.length,
  };
}
