// Tells the scheduler about stages whose copied data it has not recorded.
import { hasUnrecordedCopy } from '../../formats/former-copies.ts';
import { stageOf } from '../model/stages.ts';
import { appsOf } from '../model/state.ts';
import type { StorageContext } from './context.ts';
import type { KeeperList } from './model/keeper-api.ts';

const retryMs = 30_000;

/** Call the result regularly, and whenever the state or the list may have changed. */
export function formerCopies({
  state,
  announceCopy,
}: Pick<StorageContext, 'state' | 'announceCopy'>): (list: Pick<KeeperList, 'volumes'> | null) => void {
  const askedMs = new Map<string, number>();
  return (list) => {
    for (const app of appsOf(state())) {
      const { name } = app;
      const source = stageOf(name)?.app;
      if (source === undefined || list === null || !hasUnrecordedCopy(app, list.volumes)) continue;
      if (performance.now() < (askedMs.get(name) ?? -retryMs) + retryMs) continue;
      askedMs.set(name, performance.now());
      // The cluster refuses it while its hosts differ in version. It is repeated until the state has the record.
      announceCopy(name, source).catch(() => {});
    }
  };
}
