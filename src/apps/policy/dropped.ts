// Finds the apps that a scheduler has left out although nobody removed them, and keeps their state.
import { isObject, type Json, type JsonObject } from '../../base/json.ts';
import { stateKey as key, presentSchedule } from '../../formats/apps-state.ts';

/** Any scheduler can write these values, so none of them has a certain form. */
function objectAt(value: Json | undefined, ...path: readonly string[]): JsonObject | undefined {
  const found = path.reduce((each, name) => (isObject(each) && Object.hasOwn(each, name) ? each[name] : null), value);
  return isObject(found) ? found : undefined;
}

interface Known {
  readonly name: string;
  readonly app: JsonObject;
  readonly parent: JsonObject;
}

/** `entries.is_later` of the scheduler. */
function isLater(app: JsonObject, other: JsonObject): boolean {
  return (Number(app.turn ?? 0) - Number(other.turn ?? 0) || Number(app.changed) - Number(other.changed)) > 0;
}

function knownApps(parents: readonly JsonObject[]): readonly Known[] {
  const known = new Map<string, Known>();
  for (const parent of parents) {
    for (const [name, app] of Object.entries(objectAt(parent, 'state', key, 'apps') ?? {})) {
      const best = known.get(name);
      if (isObject(app) && (!best || isLater(app, best.app))) known.set(name, { name, app, parent });
    }
  }
  return [...known.values()];
}

function hasRole(schedule: JsonObject, name: string): boolean {
  return objectAt(schedule, 'roles', name)?.template === 'stellwerk/app';
}

function isDropped({ name, app, parent }: Known, next: JsonObject): boolean {
  if (app.removed || app.removing || !hasRole(parent, name)) return false;
  const now = objectAt(next, 'state', key, 'apps', name);
  // An operator has already applied a schedule without the state of this app.
  if (now === undefined) return objectAt(parent, 'state', key, 'kept')?.[name] !== true;
  if (now.removed) return false;
  if (!hasRole(next, name)) return true;
  // roles.lua gives each of these instances a process.
  return Object.values(objectAt(now, 'instances') ?? {}).some((instance) => {
    if (!isObject(instance) || instance.stopping || instance.pending || instance.held || instance.finished)
      return false;
    const host = String(instance.host);
    const isOn = (schedule: JsonObject): boolean => objectAt(schedule, 'nodes', host, 'roles', name) !== undefined;
    return objectAt(next, 'state', key, 'hosts', host) !== undefined && isOn(parent) && !isOn(next);
  });
}

export function droppedApps(parents: readonly JsonObject[], next: JsonObject): readonly string[] {
  return knownApps(parents)
    .flatMap((known) => (isDropped(known, next) ? [known.name] : []))
    .sort();
}

export function keepApps(parents: readonly JsonObject[], next: JsonObject): JsonObject {
  return withStoppedInstances(withMissingApps(parents.map(presentSchedule), next));
}

/** Nothing observes the instances of an app without a role, so `status` would count them as ready. */
function withStoppedInstances(schedule: JsonObject): JsonObject {
  const stopped = knownApps([schedule]).filter(({ name, app }) => !app.removed && !hasRole(schedule, name));
  if (stopped.length === 0) return schedule;
  const apps = { ...objectAt(schedule, 'state', key, 'apps') };
  for (const { name, app } of stopped) {
    const instances = Object.entries(objectAt(app, 'instances') ?? {}).map(([id, instance]) => {
      const { ready: _ready, asleep: _asleep, ...rest } = objectAt(instance) ?? {};
      return [
        id,
        { ...rest, detail: 'was stopped, because the scheduler does not run this app', cause: { code: 'stopped' } },
      ];
    });
    apps[name] = { ...app, instances: Object.fromEntries(instances) };
  }
  return withState(schedule, { ...objectAt(schedule, 'state', key), apps });
}

function withState(schedule: JsonObject, state: JsonObject): JsonObject {
  return { ...schedule, state: { ...objectAt(schedule, 'state'), [key]: state } };
}

/** Adds the state of the apps that `next` lacks, and lists them in `kept`. The Lua module does not carry that list on. */
function withMissingApps(parents: readonly JsonObject[], next: JsonObject): JsonObject {
  const missing = knownApps(parents).filter(
    ({ name, app }) =>
      objectAt(next, 'state', key, 'apps', name) === undefined &&
      // Only the state knows where the volumes of a removed app are.
      (!app.removed || Object.keys(objectAt(app, 'volumes') ?? {}).length > 0),
  );
  const before = objectAt(missing[0]?.parent, 'state', key);
  if (before === undefined) return next;
  const own = objectAt(next, 'state', key);
  const state = {
    ...before,
    ...own,
    serial: Math.max(Number(before.serial) || 0, Number(own?.serial) || 0),
    apps: { ...objectAt(own, 'apps'), ...Object.fromEntries(missing.map(({ name, app }) => [name, app])) },
    kept: Object.fromEntries(missing.map(({ name }) => [name, true])),
  };
  return withState(next, state);
}
