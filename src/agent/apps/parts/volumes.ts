// The volumes of apps, and the notes that hosts exchange about them.
import { clusterNotes, ownNotes } from '../../../apps/host/notes.ts';
import { bootWaitOf } from '../../containers/boot-wait.ts';
import { databaseTrial } from '../database-trial.ts';
import type { AppsContext } from './context.ts';
import type { Hosting } from './hosting.ts';
import { type Storage, startStorage } from './storage.ts';

export interface Volumes {
  readonly storage: Storage;
  readonly notes: ReturnType<typeof clusterNotes>;
}

export function startVolumes(context: AppsContext, { images, host }: Hosting): Volumes {
  const { options, lifetime, later, settings, state, isDrained, seen } = context;
  const { cluster: peers, http, tree } = options;
  const storage = startStorage(
    options,
    {
      settings,
      state,
      images,
      isDrained,
      folders: () => seen.folders,
      containers: () => seen.containers,
      isBooting: bootWaitOf(options.lithosMaster),
      trial: databaseTrial(options),
      onChange: later.wake,
    },
    lifetime,
  );
  const notes = clusterNotes({
    peers,
    http,
    own: async () => ({ ...(await ownNotes(tree.client(), host.status, storage.kept())), copying: storage.notes() }),
  });
  return { storage, notes };
}
