import { imagePath, missingImages } from '../../apps/model/missing-images.ts';
import { appsOf } from '../../apps/model/state.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** A new leader needs a moment to learn which images the other hosts have. */
const afterMs = 5_000;

/** Serving releases whose images no living host has. A static site has no instance that could show this. */
export function missingImageFindings({ apps, sync }: Pick<NodeFacts, 'apps' | 'sync'>): readonly Finding[] {
  const placed = sync?.ready;
  if (placed === undefined) return [];
  return appsOf(apps?.state ?? null).flatMap(({ name, release, releases }): readonly Finding[] => {
    const ids = releases.find(({ number }) => number === release)?.images.split(' ') ?? [];
    const missing = missingImages(
      ids.map((id) => imagePath(name, id)),
      placed,
    );
    if (missing.length === 0) return [];
    return [
      {
        kind: 'image-missing',
        severity: 'error',
        host: null,
        role: name,
        app: name,
        subject: name,
        message: `${name} r${release} needs ${missing.join(' and ')}, which no living host has.`,
        afterMs,
        advice: `Run stellwerk deploy in the project folder of ${name}. It uploads what is missing.`,
      },
    ];
  });
}

/** In a large cluster, hosts fetch images long after their upload. They refuse those of a key that has lost its right. */
export function revokedImageFindings({ apps, sync }: Pick<NodeFacts, 'apps' | 'sync'>): readonly Finding[] {
  if (apps?.state?.images === undefined) return [];
  // Sync names a signer by the fingerprint only if neither a person nor a key file has the key.
  const revoked = new Set(
    sync?.shares.flatMap(({ images }) =>
      images.filter(({ signer }) => signer.startsWith('SHA256:')).map(({ path }) => path),
    ),
  );
  return appsOf(apps.state).flatMap(({ name, release, releases }): readonly Finding[] => {
    const ids = releases.find(({ number }) => number === release)?.images.split(' ') ?? [];
    if (!ids.some((id) => revoked.has(imagePath(name, id)))) return [];
    return [
      {
        kind: 'image-key-revoked',
        severity: 'warning',
        host: null,
        role: name,
        app: name,
        subject: name,
        message: `${name} r${release} was signed with a key that may no longer deploy it, so no further host accepts its images.`,
        afterMs,
        advice: `Deploy a new release of ${name}. Any change is enough.`,
      },
    ];
  });
}
