// The address and the credentials of a repository.

import { type CredentialsKind, openCredentials, sealCredentials } from '../../apps/model/credentials.ts';
import { tryParseJson } from '../../base/json.ts';
import { type Parsed, tryParse } from '../../base/schema.ts';
import { accessSchema } from './stored.ts';

export const backupCredentials: CredentialsKind = {
  namespace: 'stellwerk.backups',
  what: 'the credentials of the repository',
};

export type Access = Parsed<typeof accessSchema>;

export type Location =
  | { readonly kind: 'folder' | 's3' | 'rest' }
  | { readonly kind: 'sftp'; readonly user: string; readonly host: string; readonly port: string };

const sftpForms = [
  /^sftp:\/\/(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*|\[[\da-f:]+\])(?::(?<port>\d+))?\/./i,
  /^sftp:(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*):./,
];

/** Throws for other backends of restic. Some of them run programs, or look for credentials on the host. */
export function locationOf(repository: string): Location {
  if (repository.startsWith('/')) return { kind: 'folder' };
  if (/^(?:s3|rest):.*@/.test(repository)) {
    throw new Error(
      'the repository must not contain credentials. Set RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    );
  }
  if (/^s3:(?:https?:\/\/)?[^/\s]+\/[^/\s]/.test(repository)) return { kind: 's3' };
  if (/^rest:https?:\/\/[^/\s]/.test(repository)) return { kind: 'rest' };
  const { user, host, port = '22' } = sftpForms.map((form) => form.exec(repository)?.groups).find(Boolean) ?? {};
  if (user !== undefined && host !== undefined) return { kind: 'sftp', user, host: host.replace(/[[\]]/g, ''), port };
  throw new Error(
    'expected a repository such as s3:https://HOST/BUCKET, sftp:USER@HOST:/FOLDER, rest:https://HOST/NAME or /FOLDER',
  );
}

/** Throws an Error that says what is missing. */
export function checkedAccess(value: unknown): Access {
  const access = tryParse(accessSchema, value);
  if (access === undefined) throw new Error('the repository or its password is missing');
  const { kind } = locationOf(access.repository);
  // Without keys, restic would ask the metadata service of a cloud for them.
  if (kind === 's3' && (access.user === undefined || access.secret === undefined))
    throw new Error('S3 needs keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  if (kind === 'sftp' && access.sshKey === undefined)
    throw new Error('SFTP needs a private key without a passphrase: add --ssh-key FILE');
  return access;
}

/** For a new password. restic trims the one that it reads from a file, but not the one in its environment. */
export function passwordProblem(password: string): string | null {
  return /^\S(?:.*\S)?$/.test(password) ? null : 'expected a password of one line, without spaces at its ends';
}

export function sealAccess(access: Access, publicKey: string): string {
  return sealCredentials(backupCredentials, JSON.stringify(access), publicKey);
}

export function openAccess(sealed: string, keyFile: string): Access {
  // The error of JSON.parse would quote the credentials.
  return checkedAccess(tryParseJson(openCredentials(backupCredentials, sealed, keyFile)));
}
