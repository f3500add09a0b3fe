// What sync must keep for the apps, and what the scheduler must know about sync.
import { type SyncView, stateText } from '../../sync/api.ts';
import type { AppFacts } from '../model/host-facts.ts';
import { type AppsState, appsOf, type KeptRelease } from '../model/state.ts';
import { keptReleases } from './image-needs.ts';

const share = '/apps/';

function listOf(state: AppsState, idsOf: (release: KeptRelease) => readonly string[]): string {
  const lines = appsOf(state).flatMap((app) =>
    keptReleases(app)
      .flatMap(idsOf)
      .map((id) => `${app.name}/${id}\n`),
  );
  return [...new Set(lines)].join('');
}

/** Each host keeps all releases, because it may become the leader. */
export function releaseKeepList(state: AppsState): Readonly<Record<string, string>> {
  return { 'keep-releases': listOf(state, ({ id }) => [id]) };
}

/** The contents of the keep lists by file name, for a host that keeps all images. */
export function keepLists(state: AppsState): Readonly<Record<string, string>> {
  return { 'keep-apps': listOf(state, ({ images }) => images.split(' ')), ...releaseKeepList(state) };
}

export function imageFacts({ shares }: SyncView): Pick<AppFacts, 'disk' | 'refused_images'> {
  const apps = shares.find(({ name }) => name === 'apps');
  const refused = (apps?.images ?? []).filter(({ state }) => ['waits: disk', 'refused', 'conflict'].includes(state));
  return {
    // Rounded, because each change of the facts causes a round.
    disk:
      apps?.freeBytes == null
        ? undefined
        : Number(Math.max(0, apps.freeBytes - (apps.keepFreeBytes ?? 0)).toPrecision(2)),
    refused_images: Object.fromEntries(
      refused.map((image) => [image.path.slice(share.length), `image ${stateText(image)}`]),
    ),
  };
}
