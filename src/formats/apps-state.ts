// The state of `stellwerk/apps` in the schedule. Format 1, of the versions up to 0.5.0, has no field `format`.
//
// Only the scheduler sets that field, when no host has version 0.5.0 any more. Until then it stores the converted state
// without it, and a leader of that version may continue with it. So each conversion must be harmless to that version, and
// must give the same result when it is repeated. Any scheduler can write the state, so no value has a certain form.
import type { CauseCode, ObstacleCode } from '../base/codes.ts';
import { crc32c } from '../base/crc32c.ts';
import { isObject, type Json, type JsonObject, objectOf } from '../base/json.ts';
import { convertingVersion, precedingVersion } from './preceding.ts';
import { presentRelease, withOccasion } from './release.ts';
import { formats, knownFormat, NewerFormat } from './table.ts';

/** In `state` of the schedule. */
export const stateKey = 'stellwerk/apps';

function storedIn(schedule: Json | undefined): Json | undefined {
  return objectOf(objectOf(schedule).state)[stateKey];
}

/** Whether a scheduler has stored the state of the apps with the number of its format. Also true without such a state. */
export function isConverted(schedule: JsonObject | undefined): boolean {
  const state = storedIn(schedule);
  return !isObject(state) || state.format !== undefined;
}

/** The oldest minor version that can use this stored schedule. */
export function readableFrom(schedule: JsonObject | undefined): string {
  return isObject(storedIn(schedule)) && isConverted(schedule) ? convertingVersion : precedingVersion;
}

/** Throws `NewerFormat`. An agent that adopted such a schedule would fail wherever it reads the state. */
export function requireKnownState(schedule: JsonObject): void {
  const state = storedIn(schedule);
  if (isObject(state)) presentAppsState(state);
}

/** Remembers each result for as long as its argument exists. Rounds and views ask about the same objects many times. */
function remembered(convert: (stored: JsonObject) => JsonObject): (stored: Json) => Json {
  const results = new WeakMap<JsonObject, JsonObject>();
  return (stored) => {
    if (!isObject(stored)) return stored;
    const result = results.get(stored) ?? convert(stored);
    results.set(stored, result);
    return result;
  };
}

/** Changes each item of a list or a table. Returns the same object if no item changes. */
function each(all: Json, change: (item: Json, key: string) => Json): Json {
  if (typeof all !== 'object' || all === null) return all;
  const entries = Object.entries(all).map(([key, item]) => [key, change(item, key), item] as const);
  if (entries.every(([, item, before]) => item === before)) return all;
  return Array.isArray(all) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

/** Changes the objects at a path, in which `*` stands for each item. Returns the same object if none changes. */
function at(value: Json, path: string, change: (found: JsonObject) => Json): Json {
  if (path === '') return isObject(value) ? change(value) : value;
  const [first, ...rest] = path.split('.');
  return each(value, (item, key) => (first === '*' || first === key ? at(item, rest.join('.'), change) : item));
}

const convertedState = remembered((state) =>
  objectOf(at(state, 'apps.*', (app) => presentApp(app, objectOf(state.hosts)))),
);

/** Returns a state of format 2 as it is. Throws `NewerFormat`, also for a release in a state of format 1. */
export function presentAppsState(stored: JsonObject): JsonObject {
  if (typeof stored.format === 'number') knownFormat('apps-state', stored.format);
  return stored.format === undefined ? objectOf(convertedState(stored)) : stored;
}

export function presentSchedule(schedule: JsonObject): JsonObject {
  return objectOf(at(schedule, `state.${stateKey}`, presentAppsState));
}

/** The author of one app must not make the rounds fail for all, so the scheduler refuses a file of a newer format. */
const presentFile = remembered((file) => {
  try {
    return presentRelease(file);
  } catch (error) {
    if (error instanceof NewerFormat) return file;
    throw error;
  }
});

const presentRuntime = remembered((runtime) => objectOf(at(runtime, 'releases.*.*.release', presentFile)));

/** The argument of a scheduler, with its parents and the files of the releases converted. Throws `NewerFormat`. */
export function presentSchedulerInput(input: JsonObject): JsonObject {
  return objectOf(at(at(input, 'parents.*', presentSchedule), 'runtime', presentRuntime));
}

function presentApp(stored: JsonObject, hosts: JsonObject): JsonObject {
  const conversions: readonly (readonly [path: string, change: (found: JsonObject) => Json])[] = [
    ['specs.*', presentRelease],
    ['releases.*', withOccasion],
    ['', (app) => withIdentities(app, hosts)],
    ['', (app) => withDoubled(app, hosts)],
    ['', withHostnameStems],
    ['identities.*', withUnmounted],
    // It named a host before 0.3.0, which kept the instance awake.
    ['instances.*', ({ older_host: _, ...instance }) => instance],
    ['identities.*.stayed', withCause],
    ['standby.stayed', withCause],
    ['instances.*.result', withCause],
    ['updates.*', (update) => withBlank(update, stored)],
    ['updates.*.failure', withCause],
    ['jobs.*', withLastRun],
    ['jobs.*.last', withCause],
    ['jobs.*.history.*', withCause],
    ['detached.*', withCause],
    ['jobs.*', withObstacles],
    ['processes.*', withObstacles],
  ];
  return objectOf(conversions.reduce((app: Json, [path, change]) => at(app, path, change), stored));
}

function setOf(names: readonly string[]): JsonObject {
  return Object.fromEntries(names.map((name) => [name, true]));
}

function itemsOf(all: Json | undefined): readonly Json[] {
  return typeof all === 'object' && all !== null ? Object.values(all) : [];
}

/**
 * Version 0.2.0 knows only the host of a volume, and as a leader beside later hosts it moves a volume without its identity.
 * The claim `adopt` lets that host write the record while the program runs. All hosts must derive the same id.
 */
function withIdentities(app: JsonObject, hosts: JsonObject): JsonObject {
  const identities = { ...objectOf(app.identities) };
  const changed = Math.floor(Number(app.changed) || 0);
  for (const [name, host] of Object.entries(objectOf(app.volumes))) {
    const before = objectOf(identities[name]);
    if (before.host === host) continue;
    const hostId = objectOf(hosts[String(host)]).id;
    const digest = crc32c(0, new TextEncoder().encode(`${app.name}/${name}`)) >>> 0;
    identities[name] = {
      id: before.id ?? `${changed.toString(16)}-${digest.toString(16)}`,
      generation: Number(before.generation ?? 0) + 1,
      since: before.since ?? changed,
      host,
      ...(hostId !== undefined && { host_id: hostId }),
      claim: 'adopt',
    };
  }
  return { ...app, identities };
}

/**
 * Up to version 0.5.0, a process with a route has two instances on several hosts unless it names a number. A leader of that
 * version keeps `doubled` without following it, so a stored value does not count.
 */
function withDoubled({ doubled: _, ...app }: JsonObject, hosts: JsonObject): JsonObject {
  const specs = Object.keys(hosts).length > 1 && !app.removed ? itemsOf(app.specs).map(objectOf) : [];
  const names = specs.flatMap(({ routes, processes }) =>
    itemsOf(routes).flatMap((route) => {
      const name = String(objectOf(route).process);
      const process = objectOf(processes)[name];
      return isObject(process) && process.instances === undefined && itemsOf(process.volumes).length === 0 ? name : [];
    }),
  );
  return names.length === 0 ? app : { ...app, doubled: setOf(names) };
}

/** Before version 0.4.0, the host name of an instance is its own name. Its successors need that name to find its data. */
function withHostnameStems(app: JsonObject): JsonObject {
  const stems = { ...objectOf(app.hostname_stems) };
  for (const [name, instance] of Object.entries(objectOf(app.instances))) {
    const { kind, leaving, process, release, hostname_stem = name } = objectOf(instance);
    const { processes } = objectOf(objectOf(app.specs)[`r${release}`]);
    const hasVolume = itemsOf(objectOf(objectOf(processes)[String(process)]).volumes).length > 0;
    if (hasVolume && !kind && !leaving) stems[String(process)] ??= hostname_stem;
  }
  return Object.keys(stems).length === 0 ? app : { ...app, hostname_stems: stems };
}

/** Up to version 0.5.0, an update passes no written files on, so its new instances need not wait for the old ones to end. */
function withBlank({ blank: _, ...update }: JsonObject, { specs }: JsonObject): JsonObject {
  const names = itemsOf(specs).flatMap((spec) => Object.keys(objectOf(objectOf(spec).processes)));
  return update.outcome === 'running' ? { ...update, blank: setOf(names) } : update;
}

/** Before version 0.4.0, a job has only its last run, and no history. */
function withLastRun(job: JsonObject): JsonObject {
  const history = itemsOf(job.history);
  if (!isObject(job.last)) return job;
  const { ok, ...run } = job.last;
  if (history.some((entry) => Number(objectOf(entry).end) >= Number(run.end))) return job;
  return { ...job, history: [{ ...run, outcome: ok ? 'done' : 'failed' }, ...history] };
}

// Versions before 0.5.0 store only words, and 0.5.0 has codes for some of them. These are the words of those releases.

function withUnmounted(identity: JsonObject): JsonObject {
  const isUnmounted = String(identity.obstacle).startsWith('the pool of the volumes is not mounted');
  return isUnmounted ? { ...identity, unmounted: true } : identity;
}

/** The first match counts. A group is the subject. */
const causes: readonly (readonly [CauseCode, RegExp])[] = [
  ['cancelled', /^(?:was cancelled|the app was removed$|it depends on a key that was stolen$)/],
  ['cancelled', /^the (?:site \S+ has taken the app over|site was reset to|cluster was recovered from)/],
  ['cancelled', /^the move was cancelled$| has cancelled the switch\.$/],
  ['host-lost', /^\S+ (?:is lost|does not answer|runs without its agent)$/],
  ['missed', /^was missed, /],
  ['no-place', /No host can take an instance \(/],
  ['no-snapshot', /^no snapshot of "/],
  ['domain-refused', /answers (?:400|403|421) for ([^\s,]+), but r/],
  ['explained', /in stellwerk\.yaml/],
  ['not-started', /before its start/],
  ['out-of-memory', /at its memory limit|ran out of memory/],
  ['loopback-only', /listens only on (?:(?:127\.[\d.]+|\[::1\]):\d+, )+and/],
  ['wrong-port', /listens only on .*0\.0\.0\.0:\d/],
  ['no-port', /does not listen on any port/],
  ['not-http', /GET \S+ (?:fails with (?:HPE_|ECONNRESET)|does not answer in HTTP)/],
  ['check-timeout', /GET (\S+) does not answer within/],
  ['bad-request', /GET \S+ answers 400\b.*, but check.status/],
  ['wrong-status', /GET \S+ answers \d+.*, but check.status/],
  ['server-error', /GET \S+ answers 5/],
  ['image-check', /the HEALTHCHECK of the image/],
  ['command-timeout', /its check: the command did not end/],
  ['exited', /times with code 0$/],
  ['overdue', /has not ended within [\d.]+ s/],
  ['crashed', /(?:^| )ended (?:\d+ times )?(?:with code|by signal|without a result|for an unknown)/],
  ['stopped', /(?:^|: |on \S+ )was stopped/],
  ['start-unknown', /may not have started/],
  ['host-lost', /has no result, because|has not started, because its host was lost/],
  ['no-volume', /has not started, because its volume/],
  ['waited', /has waited \d+ minutes for|its old instances do not stop|^the static files have not arrived/],
  ['unconfirmed', /^no (?:confirmation from|router reports its requests)/],
  ['more-errors', /% of the requests end in errors/],
];

/** For the failure of an update, a move or a switch, and for the end of a run. */
function withCause(reason: JsonObject): JsonObject {
  const { cause, ok, outcome, text } = reason;
  if (cause !== undefined || ok === true || outcome === 'done' || typeof text !== 'string') return reason;
  const [code = 'other', pattern] = causes.find(([, words]) => words.test(text)) ?? [];
  const subject = pattern?.exec(text)?.[1];
  return { ...reason, cause: { code, ...(subject !== undefined && { subject }) } };
}

const obstacles: readonly (readonly [ObstacleCode, RegExp])[] = [
  ['lost', /^(?:lost|its agent is down)$/],
  ['unreported', /^has not reported/],
  ['volume', /^the volume/],
  ['drained', /^drained\b/],
  ['memory', /B free of /],
  ['cpu', /cores free$/],
  ['image-pending', /^the image has not arrived/],
];

function withObstacles(entry: JsonObject): JsonObject {
  if (!isObject(entry.unplaced) || entry.obstacles !== undefined) return entry;
  const codeOf = (part: string): ObstacleCode => obstacles.find(([, words]) => words.test(part))?.[0] ?? 'other';
  return { ...entry, obstacles: each(entry.unplaced, (text) => [...new Set(String(text).split('; ').map(codeOf))]) };
}

/** Whether a version up to 0.5.0 has recorded this round. Later ones store format 1 only while a host is `outdated`. */
export function isOfFirstFormat(round: { readonly input: JsonObject; readonly output: JsonObject | null }): boolean {
  return round.output !== null && !isConverted(round.output) && round.input.outdated === undefined;
}

/**
 * For the replay of such a round. It runs as during an upgrade, when the scheduler changes no running instance. Its commands
 * were not older than their cluster, so their plans must not count as such.
 */
export function inputOfFirstFormat(input: JsonObject): JsonObject {
  const present = (file: JsonObject): Json => ({ ...objectOf(presentFile(file)), format: formats.release.number });
  return objectOf(
    at({ ...input, outdated: {} }, 'actions.*.button.release', (file) => (file.format === 1 ? present(file) : file)),
  );
}

/** The schedule of such a round or of its replay, without the differences that only the conversion makes. */
export function comparableSchedule(schedule: JsonObject): Json {
  const { format: _, ...state } = objectOf(storedIn(schedule));
  const present = at(presentAppsState(state), 'hosts.*', ({ level: _level, ...host }) => host);
  return at(schedule, `state.${stateKey}`, () => present);
}

/** Likewise for the answers. Few refusals had a code. */
export function comparableAnswers(answers: JsonObject): Json {
  return at(answers, '*', ({ code: _, ...answer }) => answer);
}
