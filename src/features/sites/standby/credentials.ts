// The stored secrets and the certificates of an app, on their way to its standby.

import type { Records } from '../../../apps/model/records.ts';
import type { Release } from '../../../apps/model/release.ts';
import { domainsOf, type RouterRole } from '../../../apps/model/sites.ts';
import { secretChanges, storedSecrets } from '../../../apps/model/stored-secrets.ts';
import { hashJson } from '../../../base/canonical-json.ts';
import { isObject, type Json } from '../../../base/json.ts';
import type { CertificateExchange } from '../../certificates/exchange.ts';
import { type Credentials, toldText } from './messages.ts';
import { AppSeals } from './seals.ts';

export interface CredentialSources {
  readonly records: Pick<Records, 'all' | 'set'>;
  readonly secretsKeyFile: string;
  readonly certificates: CertificateExchange;
  readonly role: () => RouterRole | null;
}

export function credentialsDigest({ records, certificates, role }: CredentialSources, app: string): string {
  return hashJson([storedSecrets(records, app), certificates.chosen(domainsOf(role(), app))] as unknown as Json).slice(
    0,
    32,
  );
}

export function ownCredentials(sources: CredentialSources, app: string): Credentials {
  const { records, secretsKeyFile, certificates, role } = sources;
  const seals = new AppSeals(secretsKeyFile, app);
  const secrets = Object.entries(storedSecrets(records, app)).map(([name, { sealed, at, by }]) => [
    name,
    { value: seals.open(sealed), at, by: toldText(by) },
  ]);
  return {
    digest: credentialsDigest(sources, app),
    secrets: Object.fromEntries(secrets),
    certificates: certificates
      .chosen(domainsOf(role(), app))
      .map(({ domain, source, digest }) => ({ domain, source, pem: digest && certificates.read(digest) })),
  };
}

/** The names that only standbys use. The other site must not replace the certificate of an app that runs here. */
export function standbyDomainsOf(role: RouterRole | null, app: string): readonly string[] {
  return domainsOf(role, app).filter((domain) => role?.sites[domain]?.standby);
}

/** It changes when the standby gets another domain, or an administrator removes a certificate there. */
export function certificateStamp({ certificates, role }: CredentialSources, app: string): string {
  const domains = standbyDomainsOf(role(), app);
  return JSON.stringify([domains, certificates.chosen(domains)]);
}

export async function storeCredentials(sources: CredentialSources, app: string, given: Credentials): Promise<void> {
  const { records, secretsKeyFile, certificates, role } = sources;
  const seals = new AppSeals(secretsKeyFile, app);
  const before = new Map(Object.entries(storedSecrets(records, app)));
  const isKept = (name: string, value: string): boolean => seals.holds(before.get(name)?.sealed, value);
  const changes = [
    ...Object.entries(given.secrets).flatMap(([name, { value, at, by }]) =>
      isKept(name, value) ? [] : [[name, { sealed: seals.seal(value), at, by }] as const],
    ),
    ...[...before.keys()].flatMap((name) => (Object.hasOwn(given.secrets, name) ? [] : [[name, null] as const])),
  ];
  if (changes.length > 0) await records.set(secretChanges(app, changes));
  const domains = standbyDomainsOf(role(), app);
  await certificates.adopt(
    app,
    given.certificates.map((each) => (domains.includes(each.domain) ? each : { ...each, pem: null })),
  );
}

/** Seals a release for this site. A secret gets the stored form of its value, so the next deployment sees no change in it. */
export function sealedRelease(
  { records, secretsKeyFile }: Pick<CredentialSources, 'records' | 'secretsKeyFile'>,
  app: string,
  opened: Json,
): Release {
  const seals = new AppSeals(secretsKeyFile, app);
  const release = seals.sealAll(opened);
  if (!isObject(release) || release.app !== app || !isObject(release.secrets))
    throw new Error('the release is malformed');
  const stored = new Map(Object.entries(storedSecrets(records, app)));
  const secrets = Object.entries(release.secrets).map(([name, wire]) => {
    const own = stored.get(name)?.sealed;
    return [name, seals.holds(own, seals.open(String(wire))) ? own : wire];
  });
  return { ...release, secrets: Object.fromEntries(secrets) } as unknown as Release;
}
