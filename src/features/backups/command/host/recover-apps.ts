// The second half of a recovery: the cluster runs with its former state, and gets its images and volumes.

import { createWriteStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { overviewOf } from '../../../../agent/overview/client.ts';
import { allApps, placedImagesOf } from '../../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../../apps/model/api.ts';
import type { Origin } from '../../../../apps/model/drill.ts';
import { imagePath, missingImages } from '../../../../apps/model/missing-images.ts';
import { type AppState, appsOf, identityOf } from '../../../../apps/model/state.ts';
import type { Keeper } from '../../../../apps/storage/model/keeper-api.ts';
import { formatBytes } from '../../../../base/quantities.ts';
import { preciseUtcText, utcText } from '../../../../base/time-text.ts';
import { call } from '../../../../client/call.ts';
import { clockOf } from '../../../../client/clock.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { poll } from '../../../../client/poll.ts';
import { resolveTargets } from '../../../../sync/push/gate.ts';
import type { Signer } from '../../../../sync/push/signer.ts';
import { upload } from '../../../../sync/push/upload.ts';
import { progressLine } from '../../../../terminal/progress-line.ts';
import type { Access } from '../../access.ts';
import { type Backup, backupNamed, shortId } from '../../catalog.ts';
import { replayWarnings } from '../../choose.ts';
import { scanOfStream } from '../../image.ts';
import type { LogPart } from '../../log/parts.ts';
import { fetchWithLog } from '../../log/replay.ts';
import type { Reached } from '../../model/api.ts';
import { setRulesOf, volumesOfCluster } from '../../plan.ts';
import { chooseVolumes, type RecoveryPoint, replayOf } from '../../recovery-point.ts';
import { readPart, repositoryId } from '../../repository.ts';
import type { Restic } from '../../restic.ts';
import { fetchBackup } from '../../volumes.ts';
import { sealedFor } from '../change.ts';
import { downloadText, promote, stateOf } from '../restore.ts';
import { backupsView, repositoryMs } from '../show.ts';
import { isStandby, pairedText } from './recover-pairs.ts';

export interface Recovering extends RecoveryPoint {
  readonly logs: readonly LogPart[];
  readonly restic: Restic;
  readonly cluster: Cluster;
  /** The host that gets the volumes, and its keeper. */
  readonly host: string;
  readonly keeper: Keeper;
  readonly sign: Signer;
  readonly workDir: string;
  readonly say: (line: string) => void;
}

const promotionMs = 600_000;
const uploadMs = 3_600_000;
/** A linked site that still reaches this address is heard by then. */
const hearingMs = 15_000;

/** The address and the credentials in the restored state are those of the lost cluster, and may no longer work. */
export async function useRepository(cluster: Cluster, restic: Restic, access: Access, origin: Origin): Promise<void> {
  const id = await repositoryId(restic);
  const knownHosts = restic.knownHosts();
  const sealed = await sealedFor(cluster, { ...access, ...(knownHosts && { knownHosts }) });
  const body = { sealed, repositoryId: id, origin };
  await call(cluster, 'POST /v1/cluster-backups/source', { body, timeoutMs: repositoryMs });
}

/** Names the releases that `status` lists although the backup has no images of them. */
export async function reportLostReleases(cluster: Cluster, state: Backup, say: (line: string) => void): Promise<void> {
  const placed = await placedImagesOf(cluster);
  // A repeated recovery may find releases that were deployed since.
  const saved = new Set([...state.parts.map(({ image }) => image), ...Object.values(placed).flat()]);
  for (const { name, release, releases } of appsOf(await stateOf(cluster))) {
    const lost = releases.filter(
      ({ number, served, images }) =>
        number !== release && served !== undefined && images.split(' ').some((id) => !saved.has(imagePath(name, id))),
    );
    if (lost.length === 0) continue;
    const numbers = lost.map(({ number }) => `r${number}`).join(', ');
    say(
      `The backup has no images of ${name} ${numbers}, so "rollback" cannot go there. Deploy that source again instead.`,
    );
  }
}

/**
 * Skips what the cluster has already. An app that fails does not keep the others from their data. Returns false if a
 * database has not reached the wanted time.
 */
export async function restoreData(recovering: Recovering): Promise<boolean> {
  let isWhole = true;
  const failures: string[] = [];
  const note = (subject: string) => (error: Error) => void failures.push(`${subject}: ${error.message}`);
  const { cluster, state } = recovering;
  const placed = await placedImagesOf(cluster);
  for (const part of state.parts) {
    if (part.image !== undefined && missingImages([part.image], placed).length > 0)
      await restoreImage(recovering, part, part.image).catch(note(part.image));
  }
  const { everyMs } = (await backupsView(cluster)).policy;
  // A removed app keeps its volumes, unless they were removed with it.
  for (const app of Object.values((await stateOf(cluster))?.apps ?? {}).filter(({ wipe }) => !wipe))
    await restoreApp(recovering, app, everyMs, () => {
      isWhole = false;
    }).catch(async (error: Error) => {
      // The other site can be heard at any moment.
      if (!(await isStandby(cluster, app.name))) note(app.name)(error);
    });
  if (failures.length > 0)
    throw new Error(
      [...failures, 'Everything else is restored. Correct this, then run the same command again.'].join('\n'),
    );
  return isWhole;
}

async function restoreImage(recovering: Recovering, part: Backup['parts'][number], path: string): Promise<void> {
  const { restic, cluster, sign, workDir, say } = recovering;
  const file = join(workDir, 'image');
  try {
    await pipeline(readPart(restic, part), createWriteStream(file, { mode: 0o600 }));
    const scan = scanOfStream(file, part.source ?? '');
    const targets = await resolveTargets(cluster.targets());
    const signal = AbortSignal.timeout(uploadMs);
    await upload({ path, scan, mode: 'append', targets, sign, wait: 'all', signal, onEvent: () => {} });
    say(`  image   ${path}, ${formatBytes(scan.bytes)}`);
  } finally {
    rmSync(file, { force: true });
  }
}

async function restoreApp(
  recovering: Recovering,
  app: AppState,
  everyMs: number,
  onShortfall: () => void,
): Promise<void> {
  const { backups, state, cluster, host, keeper, say } = recovering;
  const { volumes } = await keeper.list();
  const excluded = volumesOfCluster({ apps: { [app.name]: app }, hosts: {}, serial: 0 }).flatMap((each) =>
    each.isExcluded ? each.name : [],
  );
  const progress = progressLine(process.stderr);
  const snapshots: Record<string, string> = {};
  const lines: string[] = [];
  const advanced: string[] = [];
  const saved = Object.keys(app.volumes).filter((name) => !excluded.includes(name));
  const chosen = chooseVolumes(
    recovering,
    new Map(saved.map((name) => [`${app.name}/${name}`, identityOf(app, name)?.id])),
    setRulesOf(app, everyMs),
  );
  for (const name of Object.keys(app.volumes)) {
    const volume = `${app.name}/${name}`;
    const [wanted, present] = [identityOf(app, name), volumes[volume]?.live?.identity];
    // Its programs may have written to it since an earlier run.
    if (wanted?.host === host && present?.id === wanted.id && present.generation >= wanted.generation) continue;
    const view = chosen.backups.get(volume);
    const backup = view && backupNamed(backups, view.id);
    if (excluded.includes(name)) {
      snapshots[name] = await emptySnapshot(keeper, volume, state);
      lines.push(`  volume  ${volume} starts empty, because it has "backup: false"`);
    } else if (backup === undefined) say(lackText(recovering, volume));
    else {
      const { bytes } = backup.parts[0];
      const show = (read: number) => progress.show(downloadText(volume, read, bytes));
      const { snapshot, reached } = await fetchVolume(recovering, volume, backup, show).finally(progress.clear);
      snapshots[name] = snapshot;
      if (reached.atMs > backup.atMs) advanced.push(volume);
      // A backup may be from later in the wanted second.
      const time = (reached.atMs > (recovering.instantMs ?? reached.atMs) ? preciseUtcText : utcText)(reached.atMs);
      lines.push(
        `  volume  ${volume}, ${formatBytes(bytes)}, with the writes up to ${time}${app.removed ? '; its app is removed' : ''}`,
      );
      if (reached.warning !== undefined) lines.push(`  warning: ${reached.warning}`);
      if (reached.shortfall === undefined) continue;
      lines.push(`  warning: ${reached.shortfall}, so its later writes are missing.`);
      onShortfall();
    }
  }
  if (lines.length === 0) return;
  for (const text of [...chosen.warnings, ...replayWarnings(chosen.backups, advanced)]) say(`  warning: ${text}`);
  // The hosts of the backup belong to a cluster that is lost, or that a drill does not reach.
  await promote(cluster, app.name, { host, snapshots, off: Object.values(app.volumes) }, promotionMs);
  lines.forEach(say);
}

/** An earlier state is better than none here, because there is no present data. */
async function fetchVolume(
  recovering: Recovering,
  volume: string,
  backup: Backup,
  onProgress: (bytes: number) => void,
): Promise<{ readonly snapshot: string; readonly reached: Reached }> {
  const { restic, keeper } = recovering;
  const replay = replayOf(recovering, backup);
  if (replay)
    return fetchWithLog({
      restic,
      keeper,
      catalog: recovering,
      volume,
      backup,
      ...replay,
      acceptsLess: true,
      onProgress,
    });
  return { snapshot: await fetchBackup(restic, keeper, volume, backup, onProgress), reached: { atMs: backup.atMs } };
}

function lackText({ backups, host, untilMs }: Recovering, volume: string): string {
  const head = `  volume  ${volume} has no backup${untilMs === undefined ? '' : ` up to ${utcText(untilMs)}`}`;
  const other = backups.find(({ subject }) => subject === volume);
  if (other === undefined) return head;
  const command = `stellwerk backups restore ${volume} --host ${host} --backup ${shortId(other.id)}`;
  return `${head}. One of ${utcText(other.atMs)} has that name, but is of a later time or another volume. To take it:  ${command}`;
}

/** Unlike `move --empty`, a snapshot can change its host together with restored ones. It gets the files of the image. */
async function emptySnapshot(keeper: Keeper, volume: string, { id, atMs }: Backup): Promise<string> {
  const meta = {
    id: `empty-${id.slice(0, 16)}`,
    atMs,
    reason: 'import',
    volume: null,
    origin: '',
    firstId: 0,
  } as const;
  const endOfArchive = Readable.from([Buffer.alloc(1024)]);
  return (await keeper.import(volume, { meta: { ...meta, content: { fresh: true } } }, endOfArchive)).id;
}

export interface AppsOutcome {
  /** All apps that have a release and are not stopped. */
  readonly isServing: boolean;
  /** An app with a standby waits for a decision. */
  readonly isHeld: boolean;
  readonly hasPairs: boolean;
}

export async function awaitApps(
  cluster: Cluster,
  withinMs: number,
  say: (line: string) => void,
  isDrill = false,
): Promise<AppsOutcome> {
  const heardByMs = isDrill ? 0 : performance.now() + hearingMs;
  const look = async () => {
    const [apps, { nodes, schedule }] = [await allApps(cluster), await overviewOf(cluster)];
    const living = nodes.filter(({ liveness }) => liveness === 'alive');
    const isRendered = living.every((node) => node.renderedHash === schedule?.hash && node.failedRoles.length === 0);
    // The restored schedule has the instances of the lost hosts.
    const lacking = ({ processes }: AppView) =>
      processes.filter(({ instances, wanted }) => {
        const serving = instances.filter(
          ({ state, host }) =>
            ['ready', 'finished'].includes(state) && living.some(({ hostname }) => hostname === host),
        );
        return serving.length < wanted;
      });
    return { isRendered, addr: living[0]?.addr, apps: apps.map((app) => ({ ...app, lacking: lacking(app) })) };
  };
  const isWaiting = ({ storage = [], stopped }: AppView): boolean =>
    !stopped && storage.some(({ durability }) => durability?.state === 'waiting');
  const progress = progressLine(process.stderr);
  const { apps, addr, isRendered } = await poll(clockOf(cluster), withinMs, look, ({ apps, isRendered }) => {
    // Only the operator can end the wait for a volume without a backup.
    const awaited = apps.filter(({ lacking }) => lacking.length > 0 && !lacking.some((each) => each.lacksVolume));
    progress.show(`waiting for ${awaited.map(({ name }) => name).join(', ') || 'the router'}`);
    const mayHear = performance.now() < heardByMs && apps.some(({ standby }) => standby?.isHeard === false);
    return awaited.length === 0 && isRendered && !mayHear;
  }).finally(progress.clear);
  for (const app of apps) {
    const { name, release, urls, lacking, warnings, paused, stopped } = app;
    const paired = pairedText(app, isDrill ? undefined : addr);
    const missing = lacking.map((each) => each.name).join(', ');
    const fault = release === null ? 'has no release that serves' : `lacks instances of ${missing}`;
    if (paired !== null) say(paired);
    if (paired !== null && (release !== null || !app.standby?.recovered)) continue;
    if (release !== null && lacking.length === 0 && isWaiting(app))
      say(
        `${name} runs, but cannot commit: with "durability: strict", its database waits for a second host. Add hosts, or deploy it without that key.`,
      );
    else if (release !== null && lacking.length === 0)
      say(
        `${name} ${stopped ? 'is stopped' : paused ? 'is paused' : 'serves'}${urls.length > 0 ? `: ${urls.join(', ')}` : '.'}`,
      );
    else say([`${name} ${fault}. See:  stellwerk status ${name}`, ...warnings].join('\n').replaceAll('\n', '\n  '));
  }
  if (!isRendered) say('This host has not applied the schedule. See:  stellwerk status');
  return {
    isServing: isRendered && apps.every((app) => app.lacking.length === 0 && !isWaiting(app)),
    isHeld: !isDrill && apps.some(({ standby }) => standby?.recovered),
    hasPairs: apps.some(({ standby }) => standby !== undefined),
  };
}
