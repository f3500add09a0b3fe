// `stellwerk releases promote`: a release of one app becomes a release of another, with the same images.

import { inflateSync } from 'node:zlib';
import { accepted } from '../../client/agent.ts';
import { clockOf } from '../../client/clock.ts';
import { UsageError } from '../../client/exits.ts';
import { scanOfIndex } from '../../sync/push/index-scan.ts';
import { keptImagesOf } from '../changes/contents.ts';
import { allowOption, entriesWithOtherImages } from '../databases/versions.ts';
import type { ReleaseView } from '../model/api.ts';
import { oneSiteText } from '../model/app-sites.ts';
import { uncommittedText } from '../model/process-text.ts';
import type { Release } from '../model/release.ts';
import { production } from '../model/stages.ts';
import { appInUnlessBroken } from '../project/candidates.ts';
import { lostVariables } from '../project/compose/doubts.ts';
import { promotedRecord } from '../project/compose/keep/promoted.ts';
import type { PackedImage } from '../project/image/pack.ts';
import { packRelease } from '../project/image/pack-release.ts';
import { routeText } from '../project/manifest/values.ts';
import { movedTags } from '../project/sources/tags.ts';
import { inStage } from '../project/stages/names.ts';
import { promoted, variantFor } from '../project/stages/variants.ts';
import { warnOfData } from './check/data-changes.ts';
import type { Consent } from './check/questions.ts';
import { publishedText, withFolders } from './check/republished.ts';
import { appNamed, appsView, appView, patiently } from './cluster/requests.ts';
import { keptVolumes } from './cluster/volumes.ts';
import { alignPasswords, requireSameDatabases, withPasswords } from './databases.ts';
import { confirmWarnings, planOf, printPlan } from './deploy.ts';
import { send, signerOf } from './send/send.ts';
import { verifyStored } from './send/stored-images.ts';
import type { Connections, SessionOptions } from './session.ts';
import { type Connect, type Session, secretsOf, servingRelease, storedRelease } from './session.ts';
import { type Checked, deployToSites } from './sites/sites.ts';
import { checkStage, printExpiry, renewExpiry } from './stage.ts';
import { start } from './start/start.ts';
import { deployUnchanged, reuseOf } from './start/unchanged.ts';

export interface PromoteOptions extends SessionOptions {
  readonly app?: string;
  readonly release?: number;
  readonly plan: boolean;
  readonly yes: boolean;
}

export async function promote(
  connections: Connections,
  from: string,
  to: string,
  options: PromoteOptions,
): Promise<number> {
  const { connect, folder } = connections;
  if (from === to) throw new UsageError(`${from} is both the source and the target`);
  if (from === production)
    throw new UsageError(`a release of production has no settings for stages; run: stellwerk deploy --stage ${to}`);
  if (to === production && options.expires !== undefined) throw new UsageError('only a stage can expire');
  const project = await appInUnlessBroken(folder, options.app);
  const app = options.app ?? project?.name;
  if (app === undefined) throw new UsageError('name the app with --app, or run this command in its project folder');
  const isToSite = to === production && project?.name === app && project.sites?.includes(options.to ?? '');
  const source = await (isToSite ? connections.connectToProject : connect)(inStage(app, from));
  if (to === production) {
    // The stage may get another release while the sites are checked.
    const chosen = await chosenRelease(source, options.release);
    const check = async (inSite: Connect) => checkPromotion(source, chosen, await inSite(app), to, options);
    if (project?.name === app)
      return deployToSites(connections, { names: project.sites, ...consentOf(options) }, check);
    // Without the project, the app keeps its list of sites.
    const { view, run } = await check(connect);
    if (view?.sites) connections.report.note(oneSiteText(view.sites));
    return run();
  }
  const target = await connect(inStage(app, to));
  await checkStage(target);
  const code = await (
    await checkPromotion(source, await chosenRelease(source, options.release), target, to, options)
  ).run();
  if (!options.plan) await printExpiry(target);
  return code;
}

function consentOf({ plan, yes, strict = false }: PromoteOptions): Consent {
  return { isPlan: plan, yes, strict };
}

/** Only a release that has served is promoted, and only by its number while another one is on its way. */
async function chosenRelease({ app, cluster }: Session, wanted: number | undefined): Promise<ReleaseView> {
  const { release, releases, updates } = appNamed(await appsView(cluster, app), app);
  if (wanted === undefined && updates[0]?.outcome === 'running')
    throw new Error(`r${updates[0].release} of ${app} is being deployed; try again when that has ended`);
  const served = releases.filter(({ state }) => state === 'serving' || state === 'served').map(({ number }) => number);
  const number = wanted ?? release;
  const found = releases.find((each) => each.number === number && served.includes(number));
  if (found !== undefined) return found;
  const others = served.length === 0 ? '' : `; these have: ${served.map((each) => `r${each}`).join(', ')}`;
  throw new Error(`${wanted === undefined ? 'no release' : `no release r${wanted}`} of ${app} has served${others}`);
}

async function checkPromotion(
  source: Session,
  { number: from, by }: ReleaseView,
  target: Session,
  stage: string,
  options: PromoteOptions,
): Promise<Checked> {
  const { app, cluster, report } = target;
  const sign = options.plan ? null : await signerOf(target);
  const { promotion, commit, uncommitted, note, sourceEnv: ofStage } = await storedRelease(source, from);
  if (promotion === undefined) throw new Error(`r${from} of ${source.app} was not built by stellwerk deploy --stage`);
  const view = await appView(cluster, app);
  const [old, known] = await Promise.all([servingRelease(target, view), secretsOf(target)]);
  const passwords = withPasswords(target, known, Object.values(variantFor(promotion, stage).content.processes));
  const { secrets, unverified = [] } = passwords.known;
  if (unverified.length > 0)
    throw new Error(`no cluster key verifies the secrets ${unverified.join(', ')}. See:  stellwerk status`);
  const { content, kept, lacks } = promoted(promotion, { app, stage, old, secrets });
  if (lacks.length > 0) throw new Error(lacks.join('\n'));
  if (kept.length > 0) report.note(`${app} keeps its own values for ${kept.join(', ')}.`);
  const origin = `from ${source.app} r${from}`;
  // The variables of the stage may have given its volumes other names in Compose.
  const { sourceVolumes: _ofStage, ...shared } = content;
  const sourceVolumes = old === null ? (await keptVolumes(cluster, app)).names : (old.sourceVolumes ?? {});
  const sourceEnv = promotedRecord(ofStage, old);
  const release: Release = {
    ...shared,
    ...(Object.keys(sourceVolumes).length > 0 && { sourceVolumes }),
    app,
    by: cluster.user,
    ...(commit && { commit }),
    ...(uncommitted && { uncommitted }),
    note: note ? `${origin}: ${note}` : origin,
    ...(sourceEnv && { sourceEnv }),
  };
  const stale = old && stage === production && !options.allowVersionChange ? entriesWithOtherImages(old, release) : [];
  // With another major version, the option would also give the database another volume.
  const keepsData = stale.every((name) => `${old?.processes[name]?.volumes}` === `${release.processes[name]?.volumes}`);
  const anyway = keepsData ? ` To replace the image anyway, add ${allowOption}.` : '';
  if (stale.length > 0)
    throw new Error(
      `r${from} of ${source.app} was built for another image of ${stale.join(', ')} than the one in ${app}. Deploy the stage again with the version of ${app}, and promote that release.${anyway}\nNothing was sent.`,
    );
  const doubts = doubtsOf(release, old);
  for (const doubt of doubts) report.warn(doubt);

  const images = await Promise.all(keptImagesOf(release).map((id) => imageOf(source, id)));
  const present = old === null ? [] : keptImagesOf(old);
  const bytes = images.reduce((sum, { id, scan }) => sum + (present.includes(id) ? 0 : scan.bytes), 0);
  await requireSameDatabases(target, view, old, release);
  const plan = await planOf(target, { release, bytes });
  const dataChanges = await warnOfData(target, view, old, { release, replaces: plan.replaces });
  const packed = packRelease(release);
  const { reused, isServing } = reuseOf(view, packed.id);
  const isUnchanged = view !== null && isServing;
  const checked = { session: target, release, view, isUnchanged };
  const shown = { ...plan, release: reused ?? plan.release, unchanged: isUnchanged };
  const unchosen = withFolders(release, (path) => !release.publicFolders?.includes(path));
  const serving = old && view?.release ? { number: view.release, release: old } : null;
  const next = { number: shown.release, release: unchosen, images, isJudged: true };
  const published = await publishedText(cluster, next, serving).catch(() => null);
  if (published !== null) report.warn(published);
  const confirmed = async (): Promise<void> => {
    if (!isUnchanged)
      await confirmWarnings(target, plan, consentOf(options), dataChanges, doubts.length > 0 || published !== null);
  };
  if (sign === null) {
    const run = async (): Promise<number> => {
      const code = printPlan(target, [], shown, null);
      await confirmed();
      return code;
    };
    return { ...checked, run };
  }
  if (plan.refusal !== null) throw new Error(`${plan.refusal}\nNothing was sent.`);
  if (isUnchanged) {
    const run = async (): Promise<number> => {
      await renewExpiry(target, view);
      return deployUnchanged(target, sign, { release, packed, images }, view);
    };
    return { ...checked, run };
  }
  await confirmed();
  const run = async (): Promise<number> => {
    const added = await alignPasswords(target, view, old, release);
    const number = reused ?? plan.release + added;
    report.print({ kind: 'release', app, release: number }, [
      `${app} r${number}   the images of ${source.app} r${from} by ${by}${commit ? `, from commit ${commit.slice(0, 7)}` : ''}${uncommitted ? `, ${uncommittedText}` : ''}`,
    ]);
    await passwords.store();
    await verifyStored(target, { images: images.map(({ id }) => id) });
    await send(target, sign, packed, images);
    return start(target, release, packed.id);
  };
  return { ...checked, run };
}

/** The stage may have been built from other Compose files or variables than the target. */
function doubtsOf(release: Release, old: Release | null): readonly string[] {
  if (old === null) return [];
  const lost = old.routes.map(routeText).filter((address) => !release.routes.map(routeText).includes(address));
  const [before, now] = [old, release].map(({ sourceFiles }) => sourceFiles?.join(' and '));
  return [
    ...movedTags(release, old).map(({ text }) => text),
    ...lostVariables(release, old),
    ...(lost.length === 0 ? [] : [`${release.app} loses the address ${lost.join(', ')}.`]),
    ...(before && now && before !== now
      ? [`${release.app} was deployed from ${before}, and the stage from ${now}.`]
      : []),
  ];
}

async function imageOf({ app, cluster }: Session, id: string): Promise<PackedImage> {
  async function part(query: string): Promise<Buffer> {
    const reply = await patiently(clockOf(cluster), () => cluster.get(`/v1/apps/${app}/images/${id}${query}`, 45_000));
    return Buffer.from((accepted(reply) as { readonly data: string }).data, 'base64');
  }
  const scan = scanOfIndex(`the image ${id} of ${app}`, inflateSync(await part('')), (piece) =>
    part(`?piece=${piece}`),
  );
  if (!scan.id.startsWith(id)) throw new Error(`the index of the image ${id} of ${app} is not the one that was built`);
  return { id, scan };
}
