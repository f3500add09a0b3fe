// A release that differs from the serving one only in its secrets.
import type { SecretsView } from './api.ts';
import { derivedRelease, type Release } from './release.ts';

/** The answer to POST /v1/apps/APP/secret-release, which takes the same body as POST /v1/apps/APP/secrets. */
export interface SecretReleaseAnswer {
  /** For the action `deploy`, or for `switch` if it `switches`. */
  readonly id: string;
  readonly from: number;
  readonly switches: boolean;
}

const maxNamed = 3;

/** Its signature does not tell who has made it. */
export function isMadeInBrowser({ occasion }: Pick<Release, 'occasion'>): boolean {
  return occasion?.code === 'browser';
}

/** `changes` has sealed values; null removes a secret. */
export function withSecrets(old: Release, changes: ReadonlyMap<string, string | null>, by: string) {
  const names = [...changes.keys()];
  // The note is part of the schedule, so a long list of names is left out.
  const subject =
    names.length > maxNamed ? `${names.length} secrets` : `secret${names.length > 1 ? 's' : ''} ${names.join(', ')}`;
  const note = `${subject}${[...changes.values()].every((each) => each === null) ? ' removed' : ''}`;
  const secrets = [...new Map([...Object.entries(old.secrets), ...changes])].flatMap(([name, sealed]) =>
    sealed === null ? [] : [[name, sealed] as const],
  );
  const release = derivedRelease({ ...old, secrets: Object.fromEntries(secrets) }, by, note);
  // `prepare` would try the new password of a database before the database has it.
  const passwords = changedPasswords(old, release.secrets);
  const switches = passwords.length > 0;
  const refusal =
    switches && names.length > passwords.length
      ? `nothing was set: ${passwords[0]} is the password of a database. Its change has no automatic rollback, so set it alone`
      : null;
  return { release, subject, switches, refusal };
}

/** The passwords of the databases of `old` that have another value in `secrets`. */
export function changedPasswords(old: Release, secrets: Release['secrets']): readonly string[] {
  const names = Object.values(old.processes).flatMap(({ database }) => database?.password ?? []);
  return names.filter(
    (name) => secrets[name] !== undefined && hashOf(secrets[name]) !== hashOf(old.secrets[name] ?? ''),
  );
}

/** Unlike `parseWire`, it also runs in a browser. A malformed value stands for its own hash. */
function hashesOf(sealed: string): { readonly key: string; readonly secret: string } {
  const [, key = '', secret = sealed] = /^v2:([^:]{8}):[^:]{8}:([^:]{8}):[^:]+$/.exec(sealed.trim()) ?? [];
  return { key, secret };
}

/** Equal for two sealings of one value. */
export function hashOf(sealed: string): string {
  const { key, secret } = hashesOf(sealed);
  return `${key} ${secret}`;
}

/** The stored secrets that `release` lacks, or has with another value. */
export function unappliedSecrets(releaseMs: number, release: Release, { secrets }: SecretsView): readonly string[] {
  return Object.entries(secrets).flatMap(([name, stored]) => {
    const sealed = Object.hasOwn(release.secrets, name) ? release.secrets[name] : undefined;
    return sealed === undefined || isReplaced(sealed, releaseMs, stored) ? name : [];
  });
}

function isReplaced(sealed: string, releaseMs: number, stored: SecretsView['secrets'][string]): boolean {
  const [old, now] = [hashesOf(sealed), hashesOf(stored.sealed)];
  // The salt of a hash follows from the key, so after `keys replace` only the time tells.
  return old.secret !== now.secret && (old.key === now.key || stored.at > releaseMs);
}
