import type { CertificateWarning } from '../../apps/model/api.ts';
import { jobWarnings } from '../../apps/model/job-warnings.ts';
import { reasonsText } from '../../apps/model/process-text.ts';
import { type AppState, type AppsState, appsOf, identityOf, isStopped, volumesOf } from '../../apps/model/state.ts';
import { storageWarnings } from '../../apps/storage/model/copy-view.ts';
import { logWarnings } from '../../apps/storage/model/durability-view.ts';
import type { Evidence } from '../../apps/storage/model/ways-out.ts';
import { appWarnings } from '../../apps/views/view.ts';
import { hostsWithObstacle } from '../../base/codes.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';
import { killedJobFindings } from './out-of-memory.ts';

/** What keeps this host from running apps. The leader also reports the problems of the apps themselves. */
export function appFindings({
  apps,
  nowMs = 0,
}: Pick<NodeFacts, 'apps'> & Partial<Pick<NodeFacts, 'nowMs'>>): readonly Finding[] {
  if (apps === undefined) return [];
  return [
    ...apps.host.map(
      (text): Finding => ({
        ...declared('app-host'),
        subject: text,
        message: `Apps have a problem on this host: ${text}`,
      }),
    ),
    ...[...apps.router.map((text): CertificateWarning => ({ text })), ...(apps.certificateWarnings ?? [])].map(
      ({ text, renewable }): Finding => ({ ...declared('router', { renewable }), subject: text, message: text }),
    ),
    ...appsOf(apps.state).flatMap((app) => [
      ...ofApp(app, { hosts: apps.state?.hosts, otherKeys: apps.otherKeys?.hosts }),
      ...ofJobs(app),
      ...killedJobFindings(app, nowMs),
    ]),
    ...(apps.state === null ? [] : [...ofCopies(apps.state), ...ofLogs(apps.state)]),
  ];
}

function ofCopies(state: AppsState): readonly Finding[] {
  return appsOf(state).flatMap((app) =>
    storageWarnings(state, app).map(
      ({ kind, subject, text, lostHost }): Finding => ({
        ...declared(kind, { app: app.name }),
        lostHosts: lostHost === undefined ? [] : [lostHost],
        host: null,
        role: app.name,
        app: app.name,
        subject,
        message: text,
      }),
    ),
  );
}

function ofLogs(state: AppsState): readonly Finding[] {
  return appsOf(state).flatMap((app) =>
    logWarnings(app).map(
      ({ kind, subject, text, isTransient }): Finding => ({
        ...declared(kind, { app: app.name, isTransient }),
        host: null,
        role: app.name,
        app: app.name,
        subject,
        message: text,
      }),
    ),
  );
}

function ofJobs(app: AppState): readonly Finding[] {
  return jobWarnings(app).map(({ kind, job, text, cause, sinceMs }) => ({
    ...declared(kind, { app: app.name, job, cause, drained: hostsWithObstacle(app.jobs[job] ?? {}, 'drained') }),
    host: null,
    role: app.name,
    app: app.name,
    subject: `${app.name}/${job}`,
    message: text,
    // A lost host explains only a job that cannot start. A failure needs an action even after the host has returned.
    lostHosts: cause === undefined && kind === 'job-failing' ? lostHostsOf(app, job) : [],
    ...(sinceMs !== undefined && { sinceMs }),
  }));
}

function ofApp(app: AppState, evidence: Evidence): readonly Finding[] {
  const common = { host: null, role: app.name, app: app.name };
  const warnings = appWarnings(app, evidence).map(
    ({ kind, subject, text, summary = text, way }): Finding => ({
      ...common,
      ...declared(kind, { app: app.name, way }),
      subject,
      // The checks do not know the times of copies and snapshots, so they cannot rank the ways out of a lost volume.
      message: summary,
      lostHosts: lostHostsOf(app, subject.slice(app.name.length + 1)),
    }),
  );
  for (const { process, misfit, ready, leaving, release } of Object.values(app.instances)) {
    if (
      misfit === undefined ||
      leaving ||
      (app.updates[0]?.outcome === 'running' && release === app.updates[0].release)
    )
      continue;
    const subject = `${app.name}/${process}`;
    const about = declared('database-mismatch', { database: subject, code: misfit.code, serves: ready === true });
    const message = `The image of ${subject} does not fit its data${ready ? '' : ', so it gets no connections'}: ${misfit.text}`;
    warnings.push({ ...common, ...about, subject, message });
  }
  // An update has its own time limits, and reports its own failure. `starting` ends after the same limits.
  if (app.updates[0]?.outcome === 'running' || app.starting) return warnings;
  const lacking = Object.entries(app.processes).flatMap(([name, { wanted, unplaced }]): readonly Finding[] => {
    const subject = `${app.name}/${name}`;
    const instances = Object.values(app.instances).filter(
      ({ process, kind, leaving }) => process === name && !kind && !leaving,
    );
    const ready = instances.filter((instance) => instance.ready && !instance.failing).length;
    if (ready >= wanted || warnings.some((warning) => warning.subject === subject)) return [];
    const reasons =
      unplaced ?? Object.fromEntries(instances.flatMap(({ host, detail }) => (detail ? [[host, detail]] : [])));
    const message = `${subject} has ${ready} of ${wanted} instances ready. ${reasonsText(reasons)}`.trimEnd();
    const drained = hostsWithObstacle(app.processes[name] ?? {}, 'drained');
    const hasHung = instances.some(({ failing, lost }) => failing && !lost);
    const degraded = declared('app-degraded', { app: app.name, ready, drained, hung: hasHung ? subject : undefined });
    return [{ ...common, ...degraded, subject, message, lostHosts: lostHostsOf(app, name) }];
  });
  return [...warnings, ...lacking];
}

/** The lost hosts that have instances or volumes of a process or job, or that could have taken an instance. */
function lostHostsOf(app: AppState, name: string): readonly string[] {
  const { release = app.release ?? 0 } = app.processes[name] ?? {};
  // A stopped app has no processes, so its problems name the volume.
  const names = isStopped(app) && !app.processes[name] ? [name] : volumesOf(app, { process: name, release });
  const volumes = names.flatMap((volume) => identityOf(app, volume) ?? []);
  const hosts = [
    ...volumes.flatMap(({ away, host }) => (away ? host : [])),
    ...Object.values(app.instances).flatMap(({ process, lost, host }) => (process === name && lost ? host : [])),
    // Another host cannot replace that of a volume.
    ...(volumes.length > 0 ? [] : hostsWithObstacle(app.processes[name] ?? app.jobs[name] ?? {}, 'lost')),
  ];
  return [...new Set(hosts)];
}
