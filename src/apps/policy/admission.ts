// Finds the apps that the scheduler reads to admit an action. A round with that action can omit the other settled ones.
import { isObject, type Json, type JsonObject, objectOf } from '../../base/json.ts';
import { targetAppOf } from '../model/connections.ts';
import { anyDomain } from '../model/domain-names.ts';
import { type AppsState, domainOf } from '../model/state.ts';
import { sitesOf } from './settled.ts';

/** The items of a list or a table. An action can have any content. */
function itemsOf(value: Json | undefined): readonly Json[] {
  return typeof value === 'object' && value !== null ? Object.values(value) : [];
}

function releaseOf(
  { action, release }: JsonObject,
  app: string,
  state: AppsState,
  runtime: Json | undefined,
): Json | undefined {
  if (action === 'plan') return release;
  if (action !== 'deploy' || typeof release !== 'string') return undefined;
  const file = ['releases', app, release, 'release'].reduce((table, key) => objectOf(table)[key], runtime);
  // An action often comes before its file, and is then refused. The serving release needs no file.
  return file === undefined && !state.apps[app]?.releases?.some(({ id }) => id === release) ? {} : file;
}

/** Null: a wildcard, a suffix or an invalid value. */
function domainsOf(state: AppsState, app: string, { routes, redirects }: JsonObject): readonly string[] | null {
  if (itemsOf(routes).some((route) => objectOf(route).suffix !== undefined)) return null;
  const usual = domainOf(state, app, { path: '/' }) ?? anyDomain;
  const all = [...itemsOf(routes).map((route) => objectOf(route).domain ?? usual), ...itemsOf(redirects)];
  return all.every((each): each is string => typeof each === 'string' && !each.includes('*')) ? all : null;
}

export interface Admission {
  readonly app: string;
  /** Includes `app`. */
  readonly concerned: ReadonlySet<string>;
  /** The most doors that the release can add. */
  readonly doors: number;
  /** What the app's list of actions gets if this one is accepted. Undefined: it is not listed. */
  readonly entry: string | undefined;
}

/** These read and change only their own app. */
const listedActions: ReadonlySet<string> = new Set(['pause', 'resume', 'restart', 'scale', 'stop', 'start']);
const unlistedActions: ReadonlySet<Json | undefined> = new Set(['run', 'keep-run', 'end-run']);

/** Null unless the action is known to depend on other apps only through the domains and connections of its release, or not at all. */
export function admissionOf(action: Json, state: AppsState, runtime: Json | undefined): Admission | null {
  const button = objectOf(objectOf(action).button);
  const { role: app, takeFrom } = button;
  // A stage depends on production, and an ended connection on the apps at both of its ends.
  if (typeof app !== 'string' || app.includes('_') || itemsOf(takeFrom).length > 0) return null;
  if (Object.values(state.connections ?? {}).some(({ ended }) => ended)) return null;
  const entry = unlistedActions.has(button.action) ? undefined : String(button.action);
  if (entry === undefined || listedActions.has(entry)) return { app, concerned: new Set([app]), doors: 0, entry };
  const release = releaseOf(button, app, state, runtime);
  if (!isObject(release)) return null;
  const processes = itemsOf(release.processes);
  const domains = domainsOf(state, app, release);
  if (domains === null || processes.some((process) => itemsOf(objectOf(process).publish).length > 0)) return null;
  const holders = Object.values(state.apps).filter((other) =>
    [...sitesOf(state, other)].some((site) => domains.includes(site)),
  );
  // An app has its default domain even while it does not use it.
  const labels = domains.map((domain) => domain.split('.', 1)[0] ?? '');
  const programs = [...processes, ...itemsOf(release.jobs), release.prepare, release.shell];
  const reached = programs.flatMap((each) =>
    itemsOf(objectOf(each).reaches).flatMap((entry) => targetAppOf(String(entry)) ?? []),
  );
  return {
    app,
    concerned: new Set([app, ...labels, ...holders.map(({ name }) => name), ...reached]),
    doors: processes.length,
    entry,
  };
}
