import { toBytes } from '../../base/byte-text.ts';
import { accepted } from '../../client/agent.ts';
import { clockOf } from '../../client/clock.ts';
import { exits, UsageError } from '../../client/exits.ts';
import type { DataChanges } from '../changes/data-places.ts';
import type { PlanAnswer, PlanRequest } from '../model/api.ts';
import { uncommittedText } from '../model/process-text.ts';
import type { Release } from '../model/release.ts';
import { appIn, composeCandidate, sitesIn } from '../project/candidates.ts';
import type { DeployRequest } from '../project/deploy-request.ts';
import { packRelease } from '../project/image/pack-release.ts';
import type { Item } from '../project/image/tree.ts';
import { type Setting, Settings } from '../project/settings.ts';
import type { BuildContext } from '../project/sources/source.ts';
import { movedTags } from '../project/sources/tags.ts';
import { inStage } from '../project/stages/names.ts';
import { filesIn } from '../project/starter/files.ts';
import { judgeUnbuiltSite } from '../project/unbuilt-site.ts';
import { variableWarnings } from '../project/unused-variables.ts';
import { type BuildWish, buildRelease } from './build/build-release.ts';
import { buildText, historyText } from './build/changes.ts';
import { unpublishedIn } from './build/published.ts';
import { warnOfData } from './check/data-changes.ts';
import { warnOfFormerSecrets } from './check/former-secrets.ts';
import { historyClaim, historyDoubts } from './check/history.ts';
import { httpsWarnings } from './check/https-warnings.ts';
import { confirmName } from './check/name-doubt.ts';
import { type Consent, requireConsent } from './check/questions.ts';
import { republishedText } from './check/republished.ts';
import { appView, patiently } from './cluster/requests.ts';
import { alignPasswords, requireSameDatabases } from './databases.ts';
import { keptComparison, plannedLines } from './differences.ts';
import { decisionLines, type ShownPlan, settingsLines, takeLines } from './plan-text.ts';
import { type OpenedProject, openProject } from './read/open-project.ts';
import { send } from './send/send.ts';
import { requireSoundImages, verifyStored } from './send/stored-images.ts';
import type { Connections, Workspace } from './session.ts';
import { type Session, servingRelease, storedRelease } from './session.ts';
import { type Checked, deployToSites } from './sites/sites.ts';
import { applyStandby, noteStandby, standbyChanges, standbyDoubts, standbyWish } from './standby.ts';
import { start } from './start/start.ts';
import { deployUnchanged, reuseOf, warnOfEndedConnections } from './start/unchanged.ts';

/** The nodes start their placers while the command builds and plans. An idle placer ends after twice this time. */
const awakeMs = 5_000;
/** For the hosts to report to a new leader. */
const reportsMs = 15_000;

export async function deploy(connections: Connections, request: DeployRequest): Promise<number> {
  const { connect, folder } = connections;
  const { app, stage, source } = request;
  if (stage !== null) return deployStage(connections, request, stage.name);
  if (source.kind === 'kept') return deployStored(await connect(await appOr(folder, app)), source.release, request);
  const read = await composeCandidate(folder, source.selection);
  const names = sitesIn(folder, read);
  let earlier: CheckedProject | undefined;
  return deployToSites(connections, { ...request, names }, async (inSite) => {
    const opened = await openProject({ ...connections, connect: inSite }, app, source.selection, { read });
    if (earlier === undefined) await confirmName(opened, request);
    // All sites must get the same files, so the later ones take what was built for the first.
    const wish = { source: { ...source, force: source.force && !earlier }, buildOutput: earlier?.buildOutput };
    earlier = await checkProject(opened, firstSettings(opened, app), request, wish);
    return earlier;
  });
}

async function appOr(folder: string, named: string | undefined): Promise<string> {
  const app = named ?? (await appIn(folder))?.name;
  if (app === undefined) throw new UsageError('name the app, or run this command in its project folder');
  return app;
}

async function deployStage(workspace: Workspace, request: DeployRequest, stage: string): Promise<number> {
  const { app, source } = request;
  const { connect, folder } = workspace;
  const stages = await import('./stage.ts');
  const run = async (session: Session, deploying: () => Promise<number>): Promise<number> => {
    await stages.checkStage(session);
    const dataFrom = request.stage?.dataFrom ?? null;
    if (dataFrom !== null) await (await import('./send/data-from.ts')).checkSource(session, dataFrom);
    const code = await deploying();
    if (!request.isPlan) await stages.printExpiry(session);
    return code;
  };
  if (source.kind === 'kept') {
    const session = await connect(inStage(await appOr(folder, app), stage));
    return run(session, () => deployStored(session, source.release, request));
  }
  const opened = await stages.openStagedProject(workspace, app, source.selection, stage);
  const settings = firstSettings(opened, app);
  const wish = { source, base: opened.base };
  return run(opened.session, async () => (await checkProject(opened, settings, request, wish)).run());
}

function firstSettings({ session, project, compose }: OpenedProject, named: string | undefined): Settings {
  const { keys, originOf } = project.manifest;
  const settings = new Settings();
  settings.pick(
    'name',
    [
      [named, 'command line'],
      [keys.name, originOf('name')],
      [project.name, compose?.nameOrigin ?? 'name of the folder'],
    ],
    '',
  );
  if (keys.standby !== null) settings.pick('standby', [[keys.standby, originOf('standby')]], keys.standby);
  if (session.sites !== undefined) {
    settings.pick('sites', [[keys.sites, originOf('sites')]], session.sites.names);
    return settings;
  }
  settings.pick<unknown>(
    'cluster',
    [
      [session.options.to, '--to'],
      [keys.cluster, originOf('cluster')],
    ],
    session.cluster.targets(),
  );
  return settings;
}

async function deployStored(session: Session, number: number, request: DeployRequest): Promise<number> {
  const { app, report } = session;
  const release = await storedRelease(session, number);
  const view = await appView(session.cluster, app, '');
  const old = await servingRelease(session, view).catch(() => null);
  await requireSameDatabases(session, view, old, release);
  const plan = await planOf(session, { release, bytes: 0 });
  const dataChanges = await warnOfData(session, view, old, { release, replaces: plan.replaces });
  await warnOfFormerSecrets(session, number);
  // This command must be able to replace a release that no host can read.
  const republished = await republishedText(session.cluster, app, number).catch(() => null);
  if (republished !== null) report.warn(republished);
  if (request.isPlan) {
    const from = view?.release;
    const changes = from && (await keptComparison(session.cluster, app, from, number))?.changes;
    const code = printPlan(session, [], { ...plan, release: number }, from && changes ? { from, changes } : null);
    await confirmWarnings(session, plan, request, dataChanges, republished !== null);
    return code;
  }
  await confirmWarnings(session, plan, request, dataChanges, republished !== null);
  await requireSoundImages(session, number);
  if (plan.refusal === null) await alignPasswords(session, view, old, release);
  if (view?.sites) report.note(`This deploys only the site ${view.sites.here}. Each site numbers its own releases.`);
  report.print({ kind: 'release', app, release: number }, [
    `${app} r${number}   made by ${view?.releases.find((each) => each.number === number)?.by ?? release.by}`,
    ...takeLines(plan),
  ]);
  return start(session, release, number);
}

type CheckedProject = Checked & Pick<BuildWish, 'buildOutput'>;

async function checkProject(
  { session: connected, project, compose }: OpenedProject,
  settings: Settings,
  request: DeployRequest,
  { source, base, buildOutput }: Pick<BuildWish, 'source' | 'base' | 'buildOutput'>,
): Promise<CheckedProject> {
  const { isPlan } = request;
  const session: Session = { ...connected, warningsFor: (view) => httpsWarnings(filesIn(project.folder), view) };
  const { app, cluster, report } = session;
  const connectedMs = performance.now();
  const wakePlacers = (): void => void (isPlan || cluster.get('/v1/sync/ticket').catch(() => {}));
  wakePlacers();
  const wish = { project, compose, base, settings, source, isPlan, buildOutput };
  const { release, built, context, sign, passwords, refusal } = await buildRelease(session, wish);
  const { cache, warn } = context;
  const packed = packRelease(release);
  const builtMs = performance.now();
  if (builtMs - connectedMs > awakeMs) wakePlacers();

  const view = await appView(cluster, app, '');
  const serving = view?.releases.find(({ number }) => number === view.release);
  // A deployment should be able to replace a release that no host can read.
  const old = serving && (await storedRelease(session, serving.number).catch(() => undefined));
  await requireSameDatabases(session, view, old, release);
  const present = [old, ...Object.values({ ...old?.processes, ...old?.jobs })].map((each) => each?.image);
  const bytes = built.images.reduce((sum, { id, scan }) => sum + (present.includes(id) ? 0 : scan.bytes), 0);
  const sentAs = (path: string): Item | undefined => built.files.find(([each]) => each === toBytes(`/${path}`))?.[1];
  const site = await judgeUnbuiltSite({ ...project, sentAs }, release, unpublishedIn(session, old));
  for (const text of variableWarnings(project, release)) warn(text);
  const standby = await standbyWish(session, project.manifest.keys.standby, view);
  const doubts = [
    ...(site.warning === undefined ? [] : [site.warning]),
    ...standbyDoubts(app, standby, view),
    ...(compose?.doubts(release, old) ?? []),
    ...tagDoubts(session, context, release, old),
  ];
  for (const doubt of doubts) warn(doubt);
  const claim = historyClaim(project.folder, session.options.allowUnrelatedHistories);
  const planned = await planOf(session, { release, bytes, ...claim, ...standby });
  const undone = planned.refusal === null ? historyDoubts(app, project.folder, claim, serving) : [];
  for (const doubt of undone) warn(doubt);
  const plan = { ...planned, refusal: site.refusal ?? planned.refusal };
  const dataFrom = request.stage?.dataFrom ?? null;
  const copies = dataFrom === null ? null : await import('./send/data-from.ts');
  const lacking = (dataFrom && (await copies?.missingData(session, dataFrom, release))) || [];
  const seeded = lacking.map(({ name }) => name);
  const dataChanges = await warnOfData(session, view, old, {
    release,
    built: built.images,
    seeded,
    replaces: plan.replaces,
  });
  const { reused, isServing } = reuseOf(view, packed.id);
  const isUnchanged = view !== null && isServing && !plan.takes && lacking.length === 0;
  if (isUnchanged) await warnOfEndedConnections(session, plan);
  const checked = { session, release, view, isUnchanged, buildOutput: built.buildOutput };
  const confirmed = async (): Promise<void> => {
    if (!isUnchanged) await confirmWarnings(session, plan, request, dataChanges, doubts.length + undone.length > 0);
    else if (standbyDoubts(app, standby, view).length > 0)
      await confirmWarnings(session, plan, request, dataChanges, true);
  };
  if (sign === null) {
    for (const { app: source, name } of lacking)
      report.note(`The volume "${name}" would start with the data of ${source}.`);
    const { plannedChanges } = await import('./cluster/planned-changes.ts');
    const changes =
      serving && old && (await plannedChanges(cluster, { ...serving, release: old }, release, built.images));
    const run = async (): Promise<number> => {
      const code = printPlan(
        session,
        compose?.planned(settings.all) ?? settings.all,
        { ...plan, release: reused ?? plan.release, unchanged: isUnchanged, refusal: refusal ?? plan.refusal },
        serving && changes ? { from: serving.number, changes: [...changes, ...standbyChanges(standby, view)] } : null,
      );
      await confirmed();
      return code;
    };
    return { ...checked, run };
  }
  if (plan.refusal !== null) throw new Error(`${plan.refusal}\nNothing was sent.`);
  await confirmed();
  if (isUnchanged) {
    const run = async (): Promise<number> => {
      await applyStandby(session, standby, view);
      noteStandby(session, standby, view);
      if (base) await (await import('./stage.ts')).renewExpiry(session, view);
      return deployUnchanged(
        session,
        sign,
        { release, packed, images: built.images },
        (await appView(cluster, app)) ?? view,
      );
    };
    return { ...checked, run };
  }

  const run = async (): Promise<number> => {
    const added = await alignPasswords(session, view, old, release);
    const number = reused ?? plan.release + added;
    const mark = release.uncommitted ? `, ${uncommittedText}` : '';
    const header = `${app} r${number}   ${historyText(project.folder, release.commit, serving)}${mark}`;
    report.print({ kind: 'release', app, release: number, ...(mark && { uncommitted: true }) }, [
      header,
      ...takeLines(plan),
    ]);
    report.step('connect', cluster.targets()[0] ?? '', connectedMs);
    report.step('build', buildText(cache, built, old?.image), session.sites ? performance.now() : builtMs);
    // Before the upload, because the hosts delete images that no release has used for ten minutes.
    const data = lacking.length === 0 ? undefined : await copies?.copyData(session, lacking, release, plan);
    await passwords.store();
    // The upload then repairs a stored image that is damaged.
    await verifyStored(session, { images: built.images.map(({ id }) => id) });
    await send(session, sign, packed, built.images);
    const code = await start(session, release, packed.id, { ...claim, ...standby, ...(data && { data }) });
    if (code === exits.fine) noteStandby(session, standby, view);
    const hasTasks = release.prepare !== undefined || Object.values(release.processes).some(({ once }) => once);
    const serves = (name: string): boolean => {
      const process = old?.processes[name];
      return process !== undefined && !process.once;
    };
    const tracking = project.manifest.processes.filter(({ name, keys }) => keys.trackedMounts && serves(name));
    if (code === exits.notFine && serving && hasTasks && tracking.length > 0)
      report.note(
        `Volumes may keep tracked files of the failed release. To return to those of r${serving.number}, if version 0.4.0 or later has deployed it:  ` +
          tracking.map(({ name }) => `stellwerk restart ${app}/${name}`).join('; '),
      );
    cache.removeUnused();
    return code;
  };
  return { ...checked, run };
}

/** Notes the moved tags that the user has asked for, and returns a warning for each other one. */
export function tagDoubts(
  { report }: Session,
  { project, pull }: BuildContext,
  release: Release,
  old?: Release,
): readonly string[] {
  return movedTags(release, old).flatMap(({ process, text }) => {
    const key = project.compose ? 'pull_policy' : 'pull';
    if (!pull && !project.manifest.processes.find(({ name }) => name === process)?.keys.pull)
      return `${text} To keep the image that serves, stop now and give ${process} "${key}: missing". If this is intended, give it "${key}: always".`;
    report.note(text);
    return [];
  });
}

export async function planOf({ app, cluster, report, options }: Session, request: PlanRequest): Promise<PlanAnswer> {
  const body = { ...request, takeFrom: options.takeFrom };
  const ask = async (): Promise<PlanAnswer> =>
    accepted(
      await patiently(clockOf(cluster), () => cluster.post(`/v1/apps/${app}/plan`, body, { timeoutMs: 30_000 })),
    ) as PlanAnswer;
  let plan = await ask();
  const clock = clockOf(cluster);
  for (const endMs = clock.nowMs() + reportsMs; plan.retry && clock.nowMs() < endMs; plan = await ask())
    await clock.sleep(250);
  for (const warning of plan.warnings) report.warn(warning);
  return plan;
}

/** The plan has printed the warnings. */
export async function confirmWarnings(
  { report }: Session,
  { unused = [], refusal }: PlanAnswer,
  consent: Consent,
  { replaced, doubts }: DataChanges,
  hasDoubts = false,
): Promise<void> {
  const hasWarnings = hasDoubts || [...unused, ...replaced, ...doubts].length > 0;
  if (hasWarnings && refusal === null) await requireConsent(report, consent);
}

export function printPlan(
  { app, report }: Session,
  all: readonly Setting[],
  plan: ShownPlan,
  difference: { readonly from: number; readonly changes: readonly string[] } | null,
): number {
  const lines = [
    ...settingsLines(all),
    ...(all.length > 0 ? [''] : []),
    ...decisionLines(app, plan),
    ...(difference === null ? [] : plannedLines(difference.from, difference.changes)),
    'Nothing was sent.',
  ];
  report.print({ kind: 'plan', app, settings: all, ...plan, ...difference }, lines);
  return plan.refusal === null ? exits.fine : exits.notFine;
}
