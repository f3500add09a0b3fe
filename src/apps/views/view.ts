// Derives the answers of /v1/apps from the scheduler's state.

import { advice, adviceText, stellwerk } from '../../base/advice.ts';
import { rehearsedBy } from '../../http/access/covered-roles.ts';
import type {
  AppView,
  CertificateView,
  InstanceView,
  ProblemName,
  ProcessView,
  ReleaseView,
  UpdateView,
} from '../model/api.ts';
import { jobRunViews, jobViews } from '../model/job-view.ts';
import { jobWarnings } from '../model/job-warnings.ts';
import { addressOf } from '../model/moved.ts';
import { mayRun } from '../model/presence.ts';
import type { Release } from '../model/release.ts';
import { scalingView } from '../model/scaling-view.ts';
import { sleepView } from '../model/sleep-state.ts';
import { stageOf } from '../model/stages.ts';
import {
  type AppState,
  type AppsState,
  containerName,
  domainOf,
  type InstanceState,
  isStopped,
  type KeptRelease,
  specOf,
  type UpdateState,
  volumesOf,
} from '../model/state.ts';
import { type LostVolume, lostVolumes } from '../storage/model/volume-view.ts';
import type { Evidence } from '../storage/model/ways-out.ts';

/** What the state does not contain, because it changes too often. */
export interface AppDetails {
  readonly certificates: (domains: readonly string[]) => readonly CertificateView[];
  readonly httpsPort: number;
  /** `isFronted` of this host's router. */
  readonly isFronted?: boolean;
  readonly volumeBytes: (host: string, volume: string) => number | null;
  readonly warnings: readonly (string | (ProblemName & { readonly text: string }))[];
  readonly evidence?: Evidence;
  /** The hosts that are down, although the state does not say so. */
  readonly lostHosts?: readonly string[];
  /** This host has known no leader for the length of a lease. */
  readonly lacksLeases?: boolean;
  /** For a list of all apps. */
  readonly isBrief?: boolean;
  readonly changes?: (release: KeptRelease) => readonly string[] | undefined;
}

export function appView(state: AppsState, app: AppState, details: AppDetails): AppView {
  const spec = specOf(app, app.release);
  const login = spec?.router?.login;
  const routes = (rehearsedBy(app.name) === null ? (spec?.routes ?? []) : [])
    .filter((route) => app.moved?.[addressOf(state, app.name, route)] === undefined)
    .map((route) => ({ domain: domainOf(state, app.name, route), path: route.path, process: route.process }));
  const certificates =
    spec?.tls === 'off'
      ? []
      : details.certificates([
          ...routes.flatMap(({ domain }) => domain ?? []),
          ...(spec?.redirects ?? []).filter((domain) => app.moved?.[domain] === undefined),
        ]);
  const [host, { router: httpPort = 80 } = {}] = Object.entries(state.hosts).find(([, { router }]) => router) ?? [];
  const urls = (host === undefined ? [] : routes).map(({ domain, path }) => {
    if (details.isFronted && domain !== null) return `https://${domain}${path === '/' ? '' : path}`;
    // The login refuses plain HTTP.
    const isSecure =
      (login !== undefined && domain !== null) ||
      certificates.some((each) => each.domain === domain && each.notAfter !== null);
    const [scheme, port, usual] = isSecure ? ['https', details.httpsPort, 443] : ['http', httpPort, 80];
    return `${scheme}://${domain ?? host}${port === usual ? '' : `:${port}`}${path === '/' ? '' : path}`;
  });
  const runs = instanceViews(app, ({ kind }) => kind !== undefined);
  return {
    name: app.name,
    revision: app.revision,
    release: app.release ?? null,
    ...(app.previous !== undefined && { previous: app.previous }),
    since: app.since ?? null,
    settled: isSettled(app),
    removing: app.removing ?? false,
    paused: app.paused ?? null,
    ...(app.halt && { stopped: app.halt }),
    ...(app.closed && { closed: true }),
    ...(app.starting && { starting: true }),
    ...(app.lock && { lock: app.lock }),
    ...(app.sites && { sites: app.sites }),
    ...(login && { login }),
    urls,
    ...(!details.isBrief && { urlProcesses: urls.map((_, index) => routes[index]?.process ?? null) }),
    certificates,
    processes: processViews(state, app, details),
    jobs: jobViews(app),
    jobRuns: jobRunViews(app).filter(({ end }) => end === null || !details.isBrief),
    runs,
    releases: app.releases.map((release) => releaseView(app, release, details.changes?.(release))),
    updates: app.updates.map((update) => updateView(app, update)),
    // Only the agent can fill these, because they need more than the state.
    ...{ storage: [], idleVolumes: [], hints: [] },
    ...warningsOf(state, app, details),
  };
}

function warningsOf(
  state: AppsState,
  app: AppState,
  details: AppDetails,
): Pick<AppView, 'warnings' | 'warningProblems'> {
  const all: AppDetails['warnings'] = [
    // A problem has only the summary, so it does not replace a longer text.
    ...appWarnings(app, { hosts: state.hosts, ...details.evidence }).map((each) =>
      (each.summary ?? each.text) === each.text ? each : each.text,
    ),
    ...jobWarnings(app).map(({ kind, job, text }) => ({ kind, subject: `${app.name}/${job}`, text })),
    ...details.warnings,
  ];
  const warningProblems = all.map((each) =>
    typeof each === 'string' ? null : { kind: each.kind, subject: each.subject },
  );
  return {
    warnings: all.map((each) => (typeof each === 'string' ? each : each.text)),
    ...(warningProblems.some((each) => each !== null) && { warningProblems }),
  };
}

function isSettled(app: AppState): boolean {
  if (app.removing || app.updates[0]?.outcome === 'running' || Object.values(app.processes).some(({ busy }) => busy))
    return false;
  return !Object.values(app.instances).some(
    (instance) => !instance.kind && ['starting', 'leaving'].includes(stateOf(instance)),
  );
}

/** The numbers do not tell: an old release can be deployed again, and a rollback can return to a newer one. */
export function rollsBack(app: AppState, { id, release, from, careful, switched }: UpdateState): boolean {
  const action = app.actions?.find(({ revision }) => revision === id);
  return action === undefined ? !careful && !switched && release !== from : action.action === 'rollback';
}

export function isFinal(app: AppState, { with_data, release }: UpdateState): boolean {
  return with_data === true && app.release === release;
}

function updateView(app: AppState, update: UpdateState): UpdateView {
  const { id, release, from, outcome, steps, failure = null, successor = null } = update;
  return {
    id,
    release,
    ...(from !== undefined && { from }),
    ...(rollsBack(app, update) && { isRollback: true }),
    ...(isFinal(app, update) && { isFinal: true }),
    ...(update.stranded !== undefined && { stranded: update.stranded }),
    outcome,
    steps,
    failure,
    successor,
  };
}

function stateOf({ lost, leaving, ready, failing, finished }: InstanceState): InstanceView['state'] {
  if (finished) return 'finished';
  if (lost) return 'lost';
  if (leaving) return ready ? 'leaving' : 'draining';
  if (failing) return 'failing';
  return ready ? 'ready' : 'starting';
}

function instanceViews(app: AppState, belongs: (instance: InstanceState) => boolean): readonly InstanceView[] {
  return Object.entries(app.instances)
    .filter(([, instance]) => belongs(instance))
    .sort(([, a], [, b]) => a.index - b.index)
    .map(([name, instance]) => {
      const { process, index, host, release, detail = null, reason, port = null, since } = instance;
      return {
        name: `${process}.${index}`,
        container: containerName(app.name, name),
        host,
        release,
        state: stateOf(instance),
        ...(instance.asleep !== undefined && { asleep: instance.asleep }),
        detail: instance.waits_for === undefined ? detail : `waits for ${instance.waits_for}`,
        ...(instance.cause && instance.waits_for === undefined && { cause: instance.cause }),
        reason,
        port,
        since,
        ...(instance.files && { keepsFiles: true as const }),
        ...(instance.files?.written === 'nothing' &&
          !specOf(app, instance.release)?.processes[instance.process]?.keepsFiles && { isBlank: true as const }),
        ...(instance.files?.written === 'data' && !instance.replace && { hasData: true as const }),
        ...(instance.kind === 'run' &&
          !(instance.argv ?? instance.of ?? instance.leaving) && { attached: true as const }),
        ...(instance.by !== undefined && { by: instance.by }),
        ...(instance.kind && { volumes: volumesOf(app, instance) }),
      };
    });
}

function needsLease(spec: Release | undefined, process: string): boolean {
  return (spec?.processes[process]?.volumes ?? []).some((volume) => spec?.storage?.[volume]?.failover === 'auto');
}

function processViews(
  { hosts }: AppsState,
  app: AppState,
  { volumeBytes, lostHosts = [], lacksLeases = false }: AppDetails,
): readonly ProcessView[] {
  const lost = lostVolumes(app, { hosts });
  function seenFromHere(instance: InstanceView, process: string): InstanceView {
    if (instance.state === 'finished') return instance;
    if (lostHosts.includes(instance.host)) return { ...instance, state: 'lost' };
    const seen: InstanceView =
      lacksLeases && instance.state === 'ready' && needsLease(specOf(app, instance.release), process)
        ? { ...instance, state: 'failing', detail: 'its lease has probably ended, because this host knows no leader' }
        : instance;
    return mayRun(hosts[instance.host]) ? { ...seen, isAgentDown: true } : seen;
  }
  return Object.entries(app.processes).map(([name, { release, wanted, unplaced = null, obstacles, answer }]) => {
    const settings = specOf(app, release)?.processes[name];
    const { memory = 0, memoryLimit, cpu = 0, volumes = [] } = settings ?? {};
    const instances = instanceViews(app, ({ process, kind }) => process === name && !kind).map((each) =>
      seenFromHere(each, name),
    );
    const scaled = app.scaled[name];
    return {
      name,
      wanted,
      ready: instances.filter(({ state }) => state === 'ready' || state === 'finished').length,
      ...(settings?.once && { once: settings.instances === 0 ? 'disabled' : oneOffState(app, name) }),
      ...(app.halt && { stopped: true }),
      ...(settings?.database && settings.database.engine !== 'none' && { isDatabase: true }),
      scaled: scaled === undefined ? null : { by: scaled.by, manifest: scaled.manifest ?? null },
      ...(settings?.autoscale && { scaling: scalingView(app, name, settings.autoscale) }),
      door: app.doors[name] ?? null,
      memory,
      ...(memoryLimit !== undefined && { memoryLimit }),
      cpu,
      volumes: volumes.map((volume) => {
        const host = app.volumes[volume] ?? null;
        return { name: volume, host, bytes: host === null ? null : volumeBytes(host, volume) };
      }),
      ...(settings?.sharedVolumes && { sharedVolumes: settings.sharedVolumes }),
      instances,
      unplaced,
      ...(obstacles && { obstacles }),
      ...(!app.halt && sleepView(app, name)),
      ...(answer &&
        answer.status >= 300 &&
        release === app.release &&
        settings &&
        !settings.checkStatus && {
          checkAnswer: {
            path: settings.check,
            status: answer.status,
            ...(answer.location && { location: answer.location }),
          },
        }),
      ...(lost.some(({ process }) => process === name) && { lacksVolume: true }),
    };
  });
}

function oneOffState({ instances, updates: [update] }: AppState, name: string): 'waiting' | 'running' | 'done' {
  if (Object.values(instances).some(({ process, kind, leaving }) => process === name && kind && !leaving))
    return 'running';
  const run = update?.failure === undefined ? update?.once?.[name] : undefined;
  return run === undefined || run.done !== undefined ? 'done' : 'waiting';
}

function releaseView(app: AppState, release: KeptRelease, changes: ReleaseView['changes']): ReleaseView {
  const { number, id, by, at, commit = null, note = null, distrusted, uncommitted, lineage, occasion } = release;
  const state = releaseState(app, release);
  return {
    number,
    id,
    by,
    at,
    commit,
    note,
    state,
    ...(occasion && { occasion }),
    ...(lineage && { lineage }),
    ...(uncommitted && { uncommitted }),
    ...(distrusted && { distrusted }),
    ...(changes && { changes }),
  };
}

function releaseState(
  { release, updates: [update] }: AppState,
  { number, served, outcome }: KeptRelease,
): ReleaseView['state'] {
  if (number === release) return 'serving';
  if (update?.outcome === 'running' && update.release === number) return 'deploying';
  if (served) return 'served';
  return outcome === 'superseded' ? outcome : 'failed';
}

export interface AppWarning {
  readonly kind: 'volume-lost' | 'app-regression' | 'app-stopped';
  /** `APP`, `APP/PROCESS`, or `APP/VOLUME` for a stopped app */
  readonly subject: string;
  readonly text: string;
  /** The part of `text` that is true without the evidence. Absent: all of it. */
  readonly summary?: string;
  readonly way?: LostVolume['way'];
}

export function appWarnings(app: AppState, evidence: Evidence = {}): readonly AppWarning[] {
  const lost = lostVolumes(app, evidence).map(
    ({ process, text, summary, way }): AppWarning => ({
      kind: 'volume-lost',
      subject: `${app.name}/${process}`,
      text,
      summary,
      ...(way && { way }),
    }),
  );
  const { process, text } = app.regression ?? {};
  const risen: readonly AppWarning[] = text
    ? [{ kind: 'app-regression', subject: `${app.name}/${process}`, text }]
    : [];
  return [...stopWarnings(app), ...lost, ...risen];
}

function stopWarnings(app: AppState): readonly AppWarning[] {
  if (!isStopped(app)) return [];
  const { name, previous } = app;
  const fix =
    previous === undefined
      ? advice`No trusted release is left. Run in its project: ${stellwerk('deploy', ...stageWords(name))}`
      : advice`Deploy it again, or return to r${String(previous)}: ${stellwerk('rollback', name)}`;
  const text = `${name} is stopped, because its release depends on a key that was stolen. ${adviceText(fix)}`;
  return [{ kind: 'app-stopped', subject: name, text }];
}

function stageWords(name: string): readonly string[] {
  const stage = stageOf(name)?.stage;
  return stage === undefined ? [] : ['--stage', stage];
}
