// Collects the snapshots of all hosts for the view of an app, but only while it has a lost volume.
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppState, AppsState } from '../../apps/model/state.ts';
import type { VolumesView } from '../../apps/storage/model/view.ts';
import { completeVolumes } from '../../apps/storage/model/ways-out.ts';

type Listed = VolumesView['volumes'] | undefined;

const freshMs = 2_000;
/** Commands poll the view of an app, and a slow host must not block them. */
const waitMs = 1_000;

/** The result is undefined if no volume is lost, or if the hosts have not answered in time. */
export function lostSnapshots(
  list: () => Promise<VolumesView>,
): (apps: readonly AppState[], hosts: AppsState['hosts']) => Promise<Listed> {
  let last = { atMs: Number.NEGATIVE_INFINITY, done: Promise.resolve<Listed>(undefined) };
  return async (apps, hosts) => {
    const identities = apps.flatMap((app) => Object.values(app.identities ?? {}));
    if (!identities.some(({ lost, away }) => lost || away)) return undefined;
    if (performance.now() - last.atMs >= freshMs) {
      const listed = list().then((view) => completeVolumes(view, hosts));
      last = { atMs: performance.now(), done: Promise.race([listed, sleep(waitMs, undefined)]) };
    }
    return last.done;
  };
}
