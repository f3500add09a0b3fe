// What sync must keep for the apps, and what the scheduler must know about sync.
import { type SyncView, stateText } from '../../sync/api.ts';
import { type AppsState, appsOf, specOf } from '../model/state.ts';
import type { AppFacts } from './facts.ts';

const share = '/apps/';

/** The contents of the keep lists by file name. */
export function keepLists(state: AppsState): Readonly<Record<string, string>> {
  const kept = appsOf(state).flatMap((app) =>
    app.releases
      .filter(({ served, number }) => served || specOf(app, number))
      .map((release) => ({ ...release, app: app.name })),
  );
  const lines = (paths: readonly string[]): string => [...new Set(paths)].map((path) => `${path}\n`).join('');
  return {
    'keep-apps': lines(kept.flatMap(({ app, images }) => images.split(' ').map((id) => `${app}/${id}`))),
    'keep-releases': lines(kept.map(({ app, id }) => `${app}/${id}`)),
  };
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
