// The events that follow from the schedule. Each host derives the same ones.

import type { Comparison } from '../../apps/changes/compare.ts';
import type { Adjustment } from '../../apps/model/autoscale.ts';
import { detachedJob } from '../../apps/model/job-state.ts';
import { sandboxOf } from '../../apps/model/names.ts';
import type { AppState, AppsState, KeptAction, UpdateState } from '../../apps/model/state.ts';
import { updateWords } from '../../apps/views/update-text.ts';
import { isFinal } from '../../apps/views/view.ts';
import { eventKinds } from './api.ts';
import { jobEvents } from './of-jobs.ts';
import { type EventRecord, eventId, recordOf } from './record.ts';

/** The later versions of the event that begins an update. */
export const described = { partly: 1, fully: 2 } as const;

/** `sinceMs` is also the time of the release that the update has added. */
export function updateEventId(app: string, sinceMs: number): string {
  return eventId(['update', app, sinceMs]);
}

export function appEvents(app: AppState): readonly EventRecord[] {
  return [
    ...app.updates.flatMap((update) => [updateEvent(app, update), ...outcomeEvents(app, update)]),
    ...(app.actions ?? []).flatMap((action) => actionEvents(app.name, action)),
    ...jobEvents(app),
    ...(app.adjustments ?? []).map((adjustment) => adjustmentEvent(app.name, adjustment)),
  ];
}

export function uiEvents({ ui }: Pick<AppsState, 'ui'>): readonly EventRecord[] {
  if (ui === undefined) return [];
  const text =
    ui.domain === undefined
      ? 'The web UI is not published'
      : `The web UI is published at ${ui.domain}, for ${ui.allow?.join(', ') ?? 'all addresses'}`;
  return [recordOf(['ui', ui.mark.since], { at: ui.mark.since, kind: 'ui', level: 'info', text })];
}

export function updateEvent(app: AppState, update: UpdateState): EventRecord {
  const { id, release, since } = update;
  const { isRollback, by, begin } = updateWords(app, update);
  // Two updates that begin in one round have the same time, and only the later one takes effect.
  const isReplaced = app.updates.some((other) => other.since === since && other.id > id);
  return recordOf(['update', app.name, since, ...(isReplaced ? [id] : [])], {
    at: since,
    kind: isRollback ? 'rollback' : 'deploy',
    level: isRollback ? 'warning' : 'info',
    app: app.name,
    by,
    text: begin,
    release,
  });
}

export function withChanges(event: EventRecord, { changes, isComplete }: Comparison): EventRecord {
  return { ...event, changes, version: isComplete ? described.fully : described.partly };
}

function outcomeEvents(app: AppState, update: UpdateState): readonly EventRecord[] {
  const { id, release, since, entered, outcome, failure, steps } = update;
  const text = updateWords(app, update).end;
  if (text === null) return [];
  const identity = ['outcome', app.name, since, id];
  // A host that derives the event after the next release no longer sees that this one had stayed.
  const version = Number(isFinal(app, update));
  const common = { app: app.name, release, text, version, at: Math.max(entered, since + 1) };
  if (failure !== undefined) {
    // The way back may take minutes, and the output that explains the failure is from before it.
    const at = Math.max(steps.find(({ name }) => name === 'back')?.from ?? entered, since + 1);
    const place = { host: failure.host ?? null, log: failure.container ?? sandboxOf(app.name) };
    return [recordOf(identity, { ...common, ...place, at, kind: 'deploy-failed', level: 'error' })];
  }
  if (outcome === 'done') return [recordOf(identity, { ...common, kind: 'deployed', level: 'good' })];
  return [recordOf(identity, { ...common, kind: 'deploy-failed', level: 'warning' })];
}

function adjustmentEvent(app: string, { number, at, kind, text }: Adjustment): EventRecord {
  const level = kind === 'replace' || kind === 'regression' ? 'warning' : 'info';
  return recordOf(['adjustment', app, at, number], { at, kind, level, app, text });
}

const warned: readonly string[] = ['pause', 'stop', 'distrust', 'remove', 'site-return', 'takeover', 'taken-over'];

function actionEvents(
  app: string,
  { at, action, by, process, instances, expired, site }: KeptAction,
): readonly EventRecord[] {
  if (action === 'deploy' || action === 'switch' || action === 'rollback') return [];
  const text = {
    scale:
      instances === undefined
        ? `${process} follows its manifest again`
        : `${process} is scaled to ${instances} ${instances === 1 ? 'instance' : 'instances'}`,
    restart: `Restart of ${process ?? 'the processes'}`,
    pause: 'The app is paused',
    resume: 'The app is resumed',
    stop: 'The app is stopped',
    start: 'The app is started',
    'run-detached': 'A detached run is started',
    'run-job': `The job ${process} is started`,
    'cancel-job': process === detachedJob ? 'A detached run is cancelled' : `A run of the job ${process} is cancelled`,
    'suspend-job': `The job ${process} is suspended`,
    'resume-job': `The job ${process} is resumed`,
    lock: 'Deployments are locked',
    unlock: 'Deployments are unlocked',
    distrust: 'Releases are distrusted, because their key was stolen',
    'site-switch': `The app is handed over to the site ${site}`,
    'site-arrival': `The app has arrived from the site ${site}`,
    'site-return': `The app has returned, because the site ${site} could not take it`,
    takeover: `The app is taken over from the site ${site}`,
    'taken-over': `The site ${site} has taken the app over, so it stops here`,
    remove: expired ? 'The stage has expired, and is removed with its volumes' : 'The app is removed',
  }[action];
  if (text === undefined) return [];
  const level = warned.includes(action) && !expired ? 'warning' : 'info';
  const kind = eventKinds.find((each) => each === action) ?? (site === undefined ? 'job' : 'move');
  return [recordOf(['action', app, at, action, process], { at, kind, level, app, by: by ?? null, text })];
}
