import type { Comparison } from '../../apps/changes/compare.ts';
import type { AppState, AppsState } from '../../apps/model/state.ts';
import { appEvents, described, uiEvents, updateEvent, withChanges } from './of-apps.ts';
import { jobIncidents } from './of-jobs.ts';
import { folderEvents, volumeEvents } from './of-volumes.ts';
import type { Replica } from './replica.ts';
import type { Timeline } from './timeline.ts';

export interface AppWatchOptions {
  readonly timeline: Timeline;
  readonly replica: Pick<Replica, 'publish' | 'isRecorder'>;
  readonly compare: (app: AppState, from: number, to: number) => Promise<Comparison | null>;
  readonly nowMs: () => number;
}

/** Older updates are not described, so that the start of an agent does not read the images of all apps. */
const recentMs = 3_600_000;

/** Returns a function that records what is new in a state. It resolves when the changes of releases are recorded too. */
export function watchApps({ timeline, replica, compare, nowMs }: AppWatchOptions) {
  let seen: AppsState['apps'] = {};

  async function describe(app: AppState): Promise<void> {
    for (const update of app.updates) {
      const { from, release, since, outcome } = update;
      if (from === undefined || from === release || nowMs() - since > recentMs) continue;
      // The other hosts only fill in if the recorder lacks an image or was lost.
      if (outcome === 'running' && !replica.isRecorder()) continue;
      const event = timeline.get(updateEvent(app, update).id);
      if (event === undefined || event.version === described.fully) continue;
      const comparison = await compare(app, from, release);
      if (comparison !== null) replica.publish([withChanges(event, comparison)]);
    }
  }

  return async (state: AppsState): Promise<void> => {
    const before = seen;
    seen = state.apps;
    const changed = Object.values(state.apps).filter((app) => stampOf(app) !== stampOf(before[app.name]));
    // All hosts derive these, so they are not sent.
    const derived = changed.flatMap((app) => [...appEvents(app), ...volumeEvents(app)]).concat(uiEvents(state));
    timeline.merge(derived.filter(({ id }) => timeline.get(id) === undefined));
    for (const app of changed) {
      const old = before[app.name];
      if (old !== undefined && replica.isRecorder()) replica.publish(folderEvents(old, app, nowMs()));
    }
    for (const app of changed) await describe(app);
  };
}

function stampOf(app: AppState | undefined): string {
  const [update] = app?.updates ?? [];
  const volumes = Object.values(app?.identities ?? {}).map(({ generation, moving, stayed, log }) => [
    generation,
    moving?.done?.since,
    stayed?.at,
    log?.since,
  ]);
  const runs = app && jobIncidents(app).map(({ start }) => start);
  return `${volumes} ${runs} ${app?.changed} ${update?.outcome} ${update?.failure !== undefined} ${app?.adjustments?.[0]?.at}`;
}
