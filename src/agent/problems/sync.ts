import { type ImageView, isPending, needsAttention, stateText } from '../../sync/api.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** Shares with mistakes, and images that do not arrive. */
export function syncFindings({ sync }: Pick<NodeFacts, 'sync'>): readonly Finding[] {
  if (sync === undefined) return [];
  const problems = new Set([...sync.problems, ...sync.shares.flatMap((share) => share.problems)]);
  return [
    ...[...problems].map(
      (problem): Finding => ({
        kind: 'sync-failing',
        severity: 'error',
        subject: problem,
        message: `The distribution of images has a problem: ${problem}`,
        afterMs: 10_000,
        advice: 'Check the shares on this host: stellwerk sync check',
      }),
    ),
    ...sync.shares.flatMap(({ images }) => images.flatMap(imageFindings)),
  ];
}

function imageFindings(image: ImageView): readonly Finding[] {
  const { path, state, reason } = image;
  if (!needsAttention(state) && (!isPending(state) || reason === null)) return [];
  return [
    {
      kind: isPending(state) ? 'image-waits' : `image-${state}`,
      severity: isPending(state) ? 'warning' : 'error',
      subject: path,
      message: `The image ${path} is not ready: ${stateText(image)}`,
      // Short waits for a source or a turn are normal.
      afterMs: isPending(state) && state !== 'waits: disk' ? 60_000 : 0,
      advice: `See all hosts: stellwerk sync status ${path}. To give the image up: stellwerk sync remove ${path}`,
    },
  ];
}
