// Brings a lost cluster back on a new host. Each step can be repeated, and a file records which ones are complete.

import { createWriteStream, existsSync, mkdirSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { drillText, type Origin } from '../../../../apps/model/drill.ts';
import { installedDataDir } from '../../../../apps/setup/host-files.ts';
import { keyFileOf } from '../../../../apps/setup/keys.ts';
import { keeperOf } from '../../../../apps/storage/pool/own-keeper.ts';
import { isLoopback, splitAddr } from '../../../../base/address.ts';
import { removeFile, replaceFile } from '../../../../base/replace-file.ts';
import { utcText } from '../../../../base/time-text.ts';
import { localAddr, readAgentConfig } from '../../../../cli/host/setup/agent-config.ts';
import { runSetup } from '../../../../cli/host/setup/run.ts';
import { agentOwner, ensureService } from '../../../../cli/host/setup/service.ts';
import { writtenOptions } from '../../../../cli/host/setup/written-options.ts';
import { errorOf } from '../../../../client/agent.ts';
import { ask, call } from '../../../../client/call.ts';
import { type Cluster, connectCluster } from '../../../../client/cluster.ts';
import { exits } from '../../../../client/exits.ts';
import { systemAddresses } from '../../../../cluster/own-addresses.ts';
import { findSigner } from '../../../../sync/push/signer.ts';
import { plainText } from '../../../../terminal/plain.ts';
import { readKeys } from '../../../access/identity.ts';
import type { Access } from '../../access.ts';
import { type Backup, shortId } from '../../catalog.ts';
import { patienceMs } from '../../context.ts';
import type { LogPart } from '../../log/parts.ts';
import { type Recovery, readRecovery, recoveryFileOf } from '../../recovery-file.ts';
import type { RecoveryPoint } from '../../recovery-point.ts';
import { listBackups, readPart } from '../../repository.ts';
import { type Restic, withRestic } from '../../restic.ts';
import { hostnameOf, storageDirOf } from '../../state/host.ts';
import { checkBackup } from '../../state/read.ts';
import { restoreBackup } from '../../state/restore.ts';
import { hostServices } from '../../state/services.ts';
import { sealedFor } from '../change.ts';
import { type AccessOptions, askPassword, readAccess } from '../credentials.ts';
import { withoutCluster } from '../direct.ts';
import { repositoryMs } from '../show.ts';
import { chooseState, olderStateLines, type StateWishes, stateLines, statesOf } from './choose-state.ts';
import { detachFromLostHosts, markAsDrill } from './detach.ts';
import { awaitApps, reportLostReleases, restoreData, useRepository } from './recover-apps.ts';
import { holdPairedApps } from './recover-pairs.ts';

export interface RecoverOptions extends AccessOptions, StateWishes {
  readonly drill: boolean;
  readonly list: boolean;
  readonly atText?: string;
  readonly instantMs?: number;
  readonly address?: string;
  readonly deadline: number;
}

const say = (line: string): void => void process.stdout.write(`${line}\n`);
/** Images pass through it, so it is on the disk that has to hold them anyway. */
const workDir = join(installedDataDir, 'recovery');
const answerMs = 2_000;
const clusterKeyFile = (): string => readAgentConfig().options.clusterKeyFile ?? writtenOptions['cluster-key-file'];

export async function recover(repository: string, options: RecoverOptions): Promise<number> {
  if (options.list) return listStates(repository, options);
  if (process.getuid?.() !== 0) throw new Error('this needs root: run it with sudo');
  process.umask(0o022);
  const begun = readRecovery(installedDataDir);
  if (begun === null && existsSync(clusterKeyFile())) {
    throw new Error(
      'this host is in a cluster already. Recover on a host that is not set up, or restore single volumes with: stellwerk backups restore APP/VOLUME',
    );
  }
  const wishes = wishesOf(begun, options);
  ensureService();
  const access = await readAccess(repository, options, () => askPassword(false));
  rmSync(workDir, { recursive: true, force: true });
  mkdirSync(join(workDir, 'tmp'), { recursive: true, mode: 0o755 });
  const user = agentOwner();
  try {
    const { backups, logs } = await withRestic(access, { workDir, user, stalledMs: patienceMs.request }, catalogOf);
    const state = chooseState(backups, wishes);
    const { at: untilMs, instantMs, atText, drill: isDrill } = wishes;
    const found = { access, backups, logs, state, untilMs, instantMs, atText, isDrill };
    return await withRestic(access, { workDir, user, stalledMs: patienceMs.transfer, isReadOnly: true }, (restic) =>
      perform(begun?.step ?? 'state', { ...found, restic }, options),
    );
  } finally {
    rmSync(workDir, { recursive: true, force: true });
  }
}

/** The part of a recovery that the operator has chosen. It cannot change once the state is restored. */
export function wishesOf(
  begun: Recovery | null,
  options: StateWishes & Partial<Pick<RecoverOptions, 'drill' | 'atText' | 'instantMs'>>,
) {
  const { backup, cluster, atText, drill = false } = options;
  const before = { at: begun?.untilMs, instantMs: begun?.instantMs, atText: begun?.atText };
  const { at, instantMs } = atText !== undefined && atText === begun?.atText ? before : options;
  if (begun === null || begun.step === 'state') {
    const isSame = backup === undefined && cluster === undefined && at === undefined;
    const wishes = isSame ? { backup: begun?.backup, ...before } : { backup, cluster, at, instantMs, atText };
    return { ...wishes, drill: drill || begun?.isDrill === true };
  }
  if (!begun.backup.startsWith(backup ?? ''))
    throw new Error(`this host has the state of the backup ${shortId(begun.backup)} already; omit --backup`);
  if (at !== undefined && at !== begun.untilMs)
    throw new Error('the recovery of this host has begun with another time; omit --at');
  if (drill && !begun.isDrill) throw new Error('this host has begun a real recovery, and cannot become a drill');
  return { backup: begun.backup, cluster, ...before, drill: begun.isDrill === true };
}

/** A backup of a newer format is no reason to stop, because anybody who may write to the repository can forge its receipt. */
const catalogOf: typeof listBackups = async (restic) => {
  const catalog = await listBackups(restic);
  if (catalog.newer !== undefined) process.stderr.write(`warning: in this repository, ${catalog.newer}\n`);
  return catalog;
};

async function listStates(repository: string, options: RecoverOptions): Promise<number> {
  const { backups } = await withoutCluster(repository, options, patienceMs.request, catalogOf);
  process.stdout.write(plainText(stateLines(statesOf(backups, options.cluster).toReversed())));
  return exits.fine;
}

interface Found extends RecoveryPoint {
  readonly restic: Restic;
  readonly logs: readonly LogPart[];
  readonly access: Access;
  readonly atText: string | undefined;
  readonly isDrill: boolean;
}

async function perform(first: Recovery['step'], found: Found, { address, deadline }: RecoverOptions): Promise<number> {
  const { restic, access, backups, logs, state, untilMs, instantMs, atText, isDrill } = found;
  const origin: Origin = {
    cluster: state.cluster,
    backup: state.id,
    atMs: Date.now(),
    ...(untilMs !== undefined && { untilMs }),
    ...(instantMs !== undefined && { instantMs }),
  };
  const file = recoveryFileOf(installedDataDir);
  const begin = (step: Recovery['step'], isHeld = false): void =>
    replaceFile(
      file,
      `${JSON.stringify({ backup: state.id, step, untilMs, instantMs, atText, isDrill, isHeld } satisfies Recovery)}\n`,
      {
        mode: 0o644,
        durable: true,
      },
    );
  say(`Recovering the cluster ${state.cluster} from the backup ${shortId(state.id)} of ${utcText(state.atMs)}.`);
  process.stderr.write(plainText(olderStateLines(backups, state)));
  if (isDrill) say(drillText);
  if (first === 'state') {
    await refuseSurvivors(state);
    begin('state');
    await restoreState(restic, state);
    if (isDrill) markAsDrill(storageDirOf('/'), readKeys(clusterKeyFile()), origin);
    say('Keys, people, secrets, certificates and the list of apps are restored.');
    begin('data');
  }
  if (first !== 'apps') await runSetup(address === undefined ? {} : { address });
  const { options } = readAgentConfig();
  const tokenFile = options.tokenFile ?? writtenOptions['token-file'];
  const cluster = await connectCluster({ to: localAddr(options), tokenFile }, []);
  try {
    if (first !== 'apps' && !isDrill) {
      await holdPairedApps(cluster, state.id);
      begin('data', true);
    }
    if (first !== 'apps' || isDrill) await useRepository(cluster, restic, access, origin);
    let isWhole = true;
    if (first !== 'apps') {
      const sign = findSigner(keyFileOf(options.configDir, 'deploy'), {});
      const keeper = keeperOf(options.lithosMaster);
      isWhole = await restoreData({
        restic,
        backups,
        logs,
        state,
        untilMs,
        instantMs,
        cluster,
        keeper,
        sign,
        workDir,
        host: hostnameOf('/'),
        say,
      });
      if (!isDrill) await continueBackups(cluster, access, origin);
      begin('apps');
    }
    const { isServing, isHeld, hasPairs } = await awaitApps(cluster, deadline, say, isDrill);
    await reportLostReleases(cluster, state, say);
    const domains = hasPairs ? 'the domains of the apps that serve here' : 'the domains';
    if (!isDrill) say(`If the address has changed, point ${domains} to this host.`);
    if (isServing) removeFile(file);
    return isServing && !isHeld && isWhole ? exits.fine : exits.partly;
  } finally {
    cluster.close();
  }
}

/** Two clusters with the same keys would merge, and the restored volumes would replace newer ones. */
async function refuseSurvivors({ agents = {} }: Backup): Promise<void> {
  const own = systemAddresses().map(({ ip }) => ip);
  const answers = Object.entries(agents).map(async ([name, addr]) => {
    const { host, port } = splitAddr(addr) ?? {};
    if (host === undefined || port === undefined || own.includes(host) || isLoopback(host)) return [];
    const socket = connect({ host, port, timeout: answerMs });
    const isThere = await new Promise((resolve) => {
      socket.on('connect', () => resolve(true));
      for (const event of ['error', 'timeout']) socket.on(event, () => resolve(false));
    });
    socket.destroy();
    return isThere ? [`${name} (${addr})`] : [];
  });
  const alive = (await Promise.all(answers)).flat();
  if (alive.length === 0) return;
  throw new Error(
    `nothing was changed, because an agent answers at the address of ${alive.join(', ')}. If a host has survived, join it and use "stellwerk backups restore". Otherwise stop that agent first`,
  );
}

async function restoreState(restic: Restic, { parts: [part] }: Backup): Promise<void> {
  const file = join(workDir, part.file);
  await pipeline(readPart(restic, part), createWriteStream(file, { flags: 'wx', mode: 0o600 }));
  const manifest = await checkBackup(file, null);
  // `setup` starts the agent when it has its new address.
  const services = { stop: hostServices().stop, start: () => [] };
  await restoreBackup({ file, passphrase: null, manifest, base: '/', only: [], services, nowMs: Date.now() });
  detachFromLostHosts('/');
}

/** The recovered cluster gets a new id, so it never deletes a backup of the lost one. */
async function continueBackups(cluster: Cluster, access: Access, origin: Origin): Promise<void> {
  const body = { sealed: await sealedFor(cluster, access), isNewCluster: true, origin };
  const reply = await ask(cluster, 'POST /v1/cluster-backups/repository', { body, timeoutMs: repositoryMs });
  if (reply.ok) return say(`Backups continue in ${access.repository}. Those of the lost cluster stay.`);
  await call(cluster, 'POST /v1/cluster-backups/off', { timeoutMs: repositoryMs });
  say(`Backups are off: ${errorOf(reply)}\nTo start them again:  stellwerk backups setup ${access.repository}`);
}
