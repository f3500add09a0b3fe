// Decides whether an image of the local Docker or Podman was made there, or only pulled.

import { isObject } from '../../../base/json.ts';
import { isHub, parseReference, type RegistryReference } from '../../../oci/reference.ts';

/**
 * `own`: built or tagged here. `pulled`: it may be older than that of its registry. The containerd store of older
 * versions of Docker describes both alike; `isFresh` then says that the image got its name right after it was built.
 */
export type ImageOrigin =
  { readonly kind: 'own' | 'pulled' } | { readonly kind: 'unrecorded'; readonly isFresh: boolean };

/** The export of a large image takes a while, but a push and a pull usually take longer. */
const freshMs = 60_000;

/** `inspected` is an entry of `docker image inspect NAME`. */
export function originOf(name: string, inspected: Readonly<Record<string, unknown>>): ImageOrigin {
  const { Id, RepoDigests, Metadata, Identity, Created } = inspected;
  const digests = listOf(RepoDigests).map(String);
  const taggedMs = isObject(Metadata) ? Date.parse(String(Metadata.LastTagTime)) : 0;
  if (digests.every((each) => each.startsWith('localhost/'))) return { kind: 'own' };
  if (!(taggedMs > 0)) return { kind: 'pulled' };
  // Only the containerd store identifies an image by its manifest. It gives each image a digest and a time of tagging.
  if (!digests.some((each) => each.endsWith(`@${Id}`))) return { kind: 'own' };
  // Since version 1.53 of Docker's API.
  const { Build, Pull } = isObject(Identity) ? Identity : {};
  if (listOf(Build).length > 0) return { kind: 'own' };
  const sources = listOf(Pull).map((each) => repositoryOf(isObject(each) ? String(each.Repository) : ''));
  if (sources.length > 0) return { kind: sources.includes(repositoryOf(name)) ? 'pulled' : 'own' };
  return { kind: 'unrecorded', isFresh: Math.abs(taggedMs - Date.parse(String(Created))) < freshMs };
}

/** Judges by the status with which the registry answers a request for the id of the image. Null: it proves nothing. */
export function originByStatus({ host }: RegistryReference, status: number): 'own' | 'pulled' | null {
  if (status === 200) return 'pulled';
  // Docker Hub answers 401 for a repository that does not exist.
  return status === 404 || (status === 401 && isHub(host)) ? 'own' : null;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

function repositoryOf(name: string): string {
  const reference = parseReference(name);
  return 'repository' in reference ? `${reference.host}/${reference.repository}` : name;
}
