import { type ImageView, isPending, needsAttention, stateText } from '../../sync/api.ts';
import { declared } from './kinds/all.ts';
import type { Declared } from './model/declaration.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** Shares with mistakes, and images that do not arrive. */
export function syncFindings({ sync }: Pick<NodeFacts, 'sync'>): readonly Finding[] {
  if (sync === undefined) return [];
  const problems = new Set([...sync.problems, ...sync.shares.flatMap((share) => share.problems)]);
  return [
    ...[...problems].map(
      (problem): Finding => ({
        ...declared('sync-failing'),
        subject: problem,
        message: `The distribution of images has a problem: ${problem}`,
      }),
    ),
    ...sync.shares.flatMap(({ images }) => images.flatMap(imageFindings)),
  ];
}

function imageFindings(image: ImageView): readonly Finding[] {
  const { path, damage } = image;
  // The role of an app has its name. With `app`, a fault of this host would count as one of the app.
  const place = { subject: path, role: /^\/(?:apps|releases)\/([^/]+)\//.exec(path)?.[1] ?? null };
  if (damage !== undefined && image.state !== 'removed') {
    const message = `The stored image ${path} is damaged: ${damage}. No further container starts from it. Its repair: ${stateText(image)}`;
    return [{ ...declared('image-damaged', { path }), ...place, message }];
  }
  const about = kindOf(image);
  if (about === null) return [];
  return [{ ...about, ...place, message: `The image ${path} is not ready: ${stateText(image)}` }];
}

function kindOf({ path, state, reason }: ImageView): Declared | null {
  if (state === 'refused' || state === 'conflict') return declared(`image-${state}`, { path });
  const waits = needsAttention(state) || (isPending(state) && reason !== null);
  return waits ? declared('image-waits', { path, lacksSpace: state === 'waits: disk' }) : null;
}
