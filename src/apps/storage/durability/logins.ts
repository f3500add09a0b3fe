// The accounts with which this host logs in to a database.
import { randomBytes } from 'node:crypto';
import { agentRole } from '../../../features/databases/synchronous/names.ts';
import { agentPassword } from '../../../features/databases/synchronous/role.ts';
import type { Login } from '../../../features/databases/synchronous/session.ts';
import { openSecret } from '../../../lithos/secrets/secret.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';
import { keyFileOf } from '../../setup/keys.ts';
import type { StorageContext } from '../context.ts';
import type { DurableVolume, ServerInstance } from './plan.ts';

type Account = Omit<Login, 'host' | 'port'>;

/** A single host may have no cluster key, and no other host needs its password. */
const ownKey = randomBytes(32);

/** The holder gives the role the first of these passwords. While the cluster key is being replaced, that may be any of them. */
export function agentAccounts(keys: readonly Uint8Array[], { identity }: DurableVolume): readonly Account[] {
  return (keys.length > 0 ? keys : [ownKey]).map((key) => ({
    user: agentRole,
    password: agentPassword(key, identity.id),
  }));
}

/** A holder of the preceding release does not create the role; see src/formats/preceding.ts. */
export function precedingAccounts(
  { configDir, state }: Pick<StorageContext, 'configDir' | 'state'>,
  { app }: DurableVolume,
  { process: { database }, secrets }: ServerInstance,
): readonly Account[] {
  const sealed = state()?.format === undefined ? secrets[database?.password ?? ''] : undefined;
  const read = sealed === undefined ? undefined : readPrivateKeys(keyFileOf(configDir, 'secrets'));
  const opened = sealed && read && 'keys' in read ? openSecret([sealed], read.keys, [app.name]) : undefined;
  if (opened === undefined || 'reasons' in opened) return [];
  return [{ user: database?.environ?.POSTGRES_USER ?? 'postgres', password: opened.secret }];
}
