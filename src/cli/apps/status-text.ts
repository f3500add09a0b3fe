import type { MeasuredApp } from '../../apps/deployment/cluster/requests.ts';
import type { AppView, CertificateView, IdleVolumeView, ProcessUsage, ProcessView } from '../../apps/model/api.ts';
import { idleVolumeLabels } from '../../apps/model/api.ts';
import { otherSites } from '../../apps/model/app-sites.ts';
import { instancesText } from '../../apps/model/autoscale.ts';
import { healthOf } from '../../apps/model/health.ts';
import { checkAnswerLines, shortfallLines } from '../../apps/model/process-notes.ts';
import { readyText, releaseStateText, shownTraffic, uncommittedText } from '../../apps/model/process-text.ts';
import { failedVerdict } from '../../apps/model/progress.ts';
import { scalingNotes } from '../../apps/model/scaling-view.ts';
import { sleepLines } from '../../apps/model/sleep-view.ts';
import { isKeptStopped, isNotable, standbyText } from '../../apps/model/standby-view.ts';
import { roughDuration } from '../../base/durations.ts';
import { groupBy } from '../../base/group-by.ts';
import { formatBytes } from '../../base/quantities.ts';
import { timeText } from '../../base/time-text.ts';
import { aligned } from '../../terminal/table.ts';
import { attachedRows, detachedRows, lastText, nextText } from './jobs/text.ts';

const dayMs = 86_400_000;

/** What `stellwerk status` prints about an app. */
export function appLines(app: MeasuredApp, now: number): readonly string[] {
  const { name, release, since, processes, usage } = app;
  const title =
    app.standby?.role === 'standby'
      ? `${name}: this site is its standby`
      : release === null
        ? `${name}: no release serves`
        : `${name} r${release}, ${app.stopped ? 'stopped' : `since ${roughDuration(now - (since ?? now))}`}`;
  const expiry = Math.min(...app.certificates.flatMap(({ notAfter }) => notAfter ?? []));
  return [
    [
      title,
      ...app.urls,
      ...(app.login ? [`login: ${app.login}`] : []),
      ...(Number.isFinite(expiry) ? [`certificate until ${dateText(expiry)}`] : []),
    ].join('   '),
    ...table(
      app.standby?.role === 'standby' && processes.every(({ instances }) => instances.length === 0)
        ? []
        : [
            ...processes.map((each) => [
              each.name,
              countText(each),
              placeText(each),
              trafficText(shownTraffic(app, usage)?.processes[each.name]),
            ]),
            ...app.jobs.map((job) => [job.name, `${lastText(app, job, now)}   ${nextText(job, now)}`.trimEnd()]),
            ...detachedRows(app, now),
            ...attachedRows(app, now),
          ],
    ),
    ...[
      ...(app.standby && !isNotable(app.standby) ? [standbyText(app.standby, now)] : []),
      ...notesOf(app, now),
      ...app.hints,
    ].map((note) => `  ${note}`),
    ...(app.stopped ? [] : processes)
      .flatMap((each) => scalingNotes(name, each, (ms) => clockText(ms, now)))
      .map((note) => `  ${note}`),
    ...processes.flatMap((each) => sleepLines(each, (ms) => clockText(ms, now))).map((line) => `  ${line}`),
    ...processes.flatMap((each) => shortfallLines(name, each, usage)),
    ...changeLines(app),
  ];
}

function changeLines({ release, releases }: AppView): readonly string[] {
  const { by, changes = [] } = releases.find(({ number }) => number === release) ?? {};
  return changes.length === 0 ? [] : [`  r${release} by ${by} has changed:`, ...changes.map((each) => `    ${each}`)];
}

/** Everything about an app that is unusual, apart from its instances. */
export function notesOf(app: AppView, now: number): readonly string[] {
  const { paused, stopped, lock, sites, standby, processes, updates } = app;
  const [update] = updates;
  const step = update?.steps.at(-1);
  return [
    app.removing && 'is being removed',
    standby && isNotable(standby) && standbyText(standby, now),
    standby?.stayed &&
      now - standby.stayed.at < dayMs &&
      `the switch to ${standby.site} has failed at ${clockText(standby.stayed.at, now)}: ${standby.stayed.text}`,
    stopped &&
      !isKeptStopped(standby) &&
      !(standby?.recovered && (standby.isAhead || stopped.by === 'backups recover')) &&
      `stopped by ${stopped.by} at ${timeText(stopped.since).slice(0, 16)}${stopped.reason === undefined ? '. To start it' : ` for ${stopped.reason}. It starts again after that. To give it up`}:  stellwerk apps start ${app.name}`,
    app.starting && 'is starting after a stop',
    paused &&
      `paused since ${clockText(paused.since, now)}${paused.message && ` ("${paused.message}")`}, so requests get status 503. To end it:  stellwerk apps resume ${app.name}`,
    lock && `locked by ${lock.by} since ${clockText(lock.since, now)}: ${lock.reason}`,
    sites &&
      `this is the site ${sites.here}. See also:  ${otherSites(sites)
        .map((name) => `stellwerk status ${app.name} --to ${name}`)
        .join('; ')}`,
    update?.outcome === 'running' &&
      `r${update.release} is being deployed${step ? `: ${step.name}, ${step.text}` : ''}`,
    update?.failure && `${failedVerdict(update)}: ${update.failure.text}`,
    ...app.certificates
      .filter(({ notAfter, problem, code }) => (notAfter === null ? code !== 'acme-off' : problem !== null))
      .map(certificateText),
    ...app.warnings.flatMap((warning) => warning.split('\n').map((line, index) => (index === 0 ? line : `  ${line}`))),
    ...processes.flatMap(checkAnswerLines),
  ].filter((note) => typeof note === 'string');
}

export function hasProblem(app: AppView): boolean {
  return healthOf(app).isProblem;
}

export function table(rows: readonly (readonly string[])[]): readonly string[] {
  return aligned(rows, { gap: '   ' }).map((line) => `  ${line}`);
}

function countText(process: ProcessView): string {
  const { scaled, scaling, stopped } = process;
  if (stopped) return readyText(process);
  if (scaled === null) return readyText(process) + (scaling && scaling.max > 1 ? ` (${instancesText(scaling)})` : '');
  const written = scaling ? instancesText(scaling) : scaled.manifest;
  const manifest = written === null ? '' : `; stellwerk.yaml says ${written}`;
  return `${readyText(process)} (scale, by ${scaled.by}${manifest})`;
}

/** `web1 2, web2 1`, or `web2, volume data 2.1 GiB`. */
export function placeText({ instances, volumes }: ProcessView): string {
  const ready = instances.filter(({ state }) => state === 'ready');
  const hosts = [...groupBy(ready, ({ host }) => host)].map(([host, { length }]) =>
    ready.length === 1 ? host : `${host} ${length}`,
  );
  const stored = volumes.map(({ name, host, bytes }) => {
    const where = host === null || hosts.includes(host) ? '' : ` on ${host}`;
    return `volume ${name}${bytes === null ? '' : ` ${formatBytes(bytes)}`}${where}`;
  });
  return [...hosts.sort(), ...stored].join(', ');
}

/** Requests per second, share of errors and mean time. Unknown values are left out at the end. */
function trafficCells(usage: ProcessUsage | undefined): readonly string[] {
  const [rate = null, errors = null, ms = null] = [usage?.requestsPerSecond, usage?.errorsPerSecond, usage?.meanMs].map(
    (values) => values?.at(-1),
  );
  if (rate === null) return [];
  if (rate === 0 || errors === null) return [figure(rate)];
  return [figure(rate), `${((100 * errors) / rate).toFixed(1)} %`, ...(ms === null ? [] : [`${figure(ms)} ms`])];
}

export function trafficText(usage: ProcessUsage | undefined): string {
  return trafficCells(usage)
    .map((cell, index) => cell + ([' requests/s', ' errors'][index] ?? ''))
    .join(', ');
}

function figure(value: number): string {
  return value.toFixed(value > 0 && value < 10 ? 1 : 0);
}

/** Local time, with the date if it is a day or more away. */
function clockText(ms: number, now: number): string {
  return timeText(ms).slice(Math.abs(ms - now) < dayMs ? 11 : 0, 16);
}

function dateText(ms: number): string {
  return timeText(ms).slice(0, 10);
}

export function certificateText(certificate: CertificateView): string {
  return `${certificate.domain}: ${certificateState(certificate)}`;
}

export function certificateState({ source, notAfter, problem, code }: CertificateView): string {
  const state =
    notAfter === null
      ? `no certificate${code === 'acme-off' ? '' : ' yet'}`
      : `${source === 'own' ? 'own ' : ''}certificate until ${dateText(notAfter)}`;
  return `${state}${problem === null ? '' : `; ${problem}`}`;
}

export function idleVolumeLines(volumes: readonly IdleVolumeView[]): readonly string[] {
  const idle = volumes.filter(({ isAppStopped }) => !isAppStopped);
  const rows = idle.map(({ app, name, kind, host, bytes }) => [
    `${app}/${name}`,
    idleVolumeLabels[kind],
    host,
    bytes === null ? 'size unknown' : formatBytes(bytes),
  ]);
  return rows.length === 0 ? [] : ['', 'data that no process uses', ...table(rows)];
}

export function releaseLines({ releases, standby }: AppView): readonly string[] {
  return table(
    releases.map(({ number, at, by, commit, note, ...release }) => [
      `r${number}`,
      releaseStateText(release, standby),
      timeText(at).slice(0, 16),
      by,
      [commit?.slice(0, 7), release.uncommitted && `(${uncommittedText})`, note].filter(Boolean).join(' '),
    ]),
  );
}

/** What `stellwerk apps top` prints. */
export function topLines(apps: readonly MeasuredApp[]): readonly string[] {
  if (apps.length === 0) return ['No app is deployed. For the processes of a host: cantal top'];
  const rows = apps.flatMap((measured) => {
    const { name: app, processes, usage } = measured;
    return [...new Set([...processes.map(({ name }) => name), ...Object.keys(usage?.processes ?? {})])].map((name) => {
      const process = processes.find((each) => each.name === name);
      const { memoryBytes = null, cores = null } = usage?.processes[name] ?? {};
      const [rate = '-', errors = '-', time = '-'] = trafficCells(shownTraffic(measured, usage)?.processes[name]);
      return [
        `${app}/${name}`,
        process === undefined ? '-' : readyText(process),
        ...[rate, errors, time],
        memoryBytes === null ? '-' : formatBytes(memoryBytes),
        cores?.toFixed(2) ?? '-',
      ];
    });
  });
  const missing = [...new Set(apps.flatMap(({ usage }) => usage?.missing ?? []))];
  return [
    ...aligned([['PROCESS', 'READY', 'REQUESTS/S', 'ERRORS', 'TIME', 'MEMORY', 'CORES'], ...rows], {
      isRight: (column) => column > 0,
    }),
    ...(missing.length === 0 ? [] : [`Not included, because they do not answer: ${missing.join(', ')}`]),
  ];
}
