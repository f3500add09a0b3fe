import type { AppView } from '../../../src/apps/model/api.ts';
import { stateText, summaryOf, type VolumeSummary } from '../../../src/apps/storage/model/summary.ts';
import type { VolumesView } from '../../../src/apps/storage/model/view.ts';
import type { BackupsView } from '../../../src/features/backups/model/api.ts';
import { isInUse, safetyOf } from '../apps/data/safety.ts';
import { type Verdict, worstFirst } from '../apps/verdict.ts';
import type { Problem } from '../client/api.ts';

export interface VolumeRow extends Verdict {
  readonly volume: VolumeSummary;
  /** False for a volume of a removed app. */
  readonly hasApp: boolean;
}

export interface DataFacts {
  readonly view: VolumesView;
  readonly apps: readonly AppView[];
  /** Null: unknown. */
  readonly backups: BackupsView | null;
  readonly problems: readonly Problem[];
}

/** The volumes of all apps, judged as on the page of their app. Those at risk come first. */
export function volumeRows({ view, apps, backups, problems }: DataFacts, now: number): readonly VolumeRow[] {
  return worstFirst(
    view.volumes.map((each): VolumeRow => {
      const app = apps.find(({ name }) => name === each.app);
      const volume = summaryOf(each, app, backups);
      const row = { volume, hasApp: app !== undefined };
      if (app === undefined || !isInUse(volume))
        return { ...row, tone: 'idle', text: stateText(volume) ?? 'unused', detail: '' };
      // A row is about one volume. Only the page of the app looks for files outside of volumes.
      const written = { instances: [], silent: {} };
      const storage = { volumes: [volume], silent: view.silent, backups, written, problem: null };
      const verdict = safetyOf(app, storage, problems, now);
      return { ...row, ...verdict, detail: verdict.detail.replace(new RegExp(`^${volume.name}: `), '') };
    }),
  );
}
