// Migration from version 0.5.0, whose scheduler has not recorded which stages have copied data. Their volumes tell.
import { stageOf } from '../model/stages.ts';
import { type AppsState, appsOf } from '../model/state.ts';
import type { StorageContext } from './context.ts';
import type { KeeperList } from './pool/api.ts';

const retryMs = 30_000;

/** The stages without a record whose first data was imported. The pool keeps that snapshot for at least a week. */
export function unrecordedCopies(state: AppsState | null, list: Pick<KeeperList, 'volumes'> | null): readonly string[] {
  return appsOf(state).flatMap(({ name, copied, identities = {} }) => {
    const isImported = ([volume, { generation }]: readonly [string, { readonly generation: number }]): boolean =>
      generation === 1 && list?.volumes[`${name}/${volume}`]?.snapshots[0]?.reason === 'import';
    return stageOf(name) !== null && copied === undefined && Object.entries(identities).some(isImported) ? name : [];
  });
}

/** Call the result whenever the state or the list may have changed. */
export function formerCopies({ state, announceCopy }: StorageContext): (list: KeeperList | null) => void {
  const askedMs = new Map<string, number>();
  return (list) => {
    for (const app of unrecordedCopies(state(), list)) {
      if (performance.now() < (askedMs.get(app) ?? -retryMs) + retryMs) continue;
      askedMs.set(app, performance.now());
      // The leader refuses it until it has been upgraded too.
      announceCopy(app, stageOf(app)?.app).catch(() => {});
    }
  };
}
