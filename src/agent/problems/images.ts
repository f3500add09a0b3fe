import { imagePath, missingImages } from '../../apps/model/missing-images.ts';
import { appsOf } from '../../apps/model/state.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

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
        ...declared('image-missing', { app: name }),
        host: null,
        role: name,
        app: name,
        subject: name,
        message: `${name} r${release} needs ${missing.length === 1 ? 'an image' : `${missing.length} images`} that no available host has.`,
      },
    ];
  });
}

/** In a large cluster, hosts fetch images long after their upload. A share may refuse those of a key that has lost its right. */
export function revokedImageFindings({ apps, sync }: Pick<NodeFacts, 'apps' | 'sync'>): readonly Finding[] {
  if (apps?.state?.images === undefined) return [];
  // Sync names a signer by the fingerprint only if neither a person nor a key file has the key.
  const revoked = new Set(
    sync?.shares
      .filter(({ keepsAccepted }) => !keepsAccepted)
      .flatMap(({ images }) => images.filter(({ signer }) => signer.startsWith('SHA256:')).map(({ path }) => path)),
  );
  return appsOf(apps.state).flatMap(({ name, release, releases }): readonly Finding[] => {
    const ids = releases.find(({ number }) => number === release)?.images.split(' ') ?? [];
    if (!ids.some((id) => revoked.has(imagePath(name, id)))) return [];
    return [
      {
        ...declared('image-key-revoked', { app: name }),
        host: null,
        role: name,
        app: name,
        subject: name,
        message: `${name} r${release} was signed with a key that may no longer deploy it, so no further host accepts its images.`,
      },
    ];
  });
}
