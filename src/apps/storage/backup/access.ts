// The address and the credentials of a repository.
import { isObject } from '../../../base/json.ts';
import { openCredentials, sealCredentials } from '../../model/credentials.ts';

export interface Access {
  /** In the notation of restic, without a password. */
  readonly repository: string;
  readonly password: string;
  /** The access key of S3, or the user of a REST server. */
  readonly user?: string;
  /** The secret key of S3, or the password of a REST server. */
  readonly secret?: string;
  readonly region?: string;
  /** Root certificates in PEM format. */
  readonly roots?: string;
  readonly sshKey?: string;
  /** Absent: the first key of the server is accepted. */
  readonly knownHosts?: string;
}

export type Location =
  | { readonly kind: 'folder' | 's3' | 'rest' }
  | { readonly kind: 'sftp'; readonly user: string; readonly host: string; readonly port: string };

const optionalFields = ['user', 'secret', 'region', 'roots', 'sshKey', 'knownHosts'] as const;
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
  const given = isObject(value) ? value : {};
  const { repository, password } = given;
  if (typeof repository !== 'string' || typeof password !== 'string' || password === '')
    throw new Error('the repository or its password is missing');
  const optional = optionalFields.flatMap((name) =>
    typeof given[name] === 'string' && given[name] !== '' ? [[name, given[name]]] : [],
  );
  const access: Access = { repository, password, ...Object.fromEntries(optional) };
  const { kind } = locationOf(repository);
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
  return sealCredentials('backups', JSON.stringify(access), publicKey);
}

export function openAccess(sealed: string, keyFile: string): Access {
  return checkedAccess(JSON.parse(openCredentials('backups', sealed, keyFile)));
}
