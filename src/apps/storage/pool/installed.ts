// What the keeper learns from the configuration of lithos.
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { formatProblem } from '../../../config/problem.ts';
import { claimIdRange } from '../../../lithos/config/id-range.ts';
import type { MasterConfig } from '../../../lithos/config/master.ts';
import { loadSandbox, type SandboxConfig } from '../../../lithos/config/sandbox.ts';
import { treeClient } from '../../../lithos/tree/client.ts';
import { sandboxOf } from '../../model/names.ts';
import { KeeperError, type SuspendRequest } from '../model/keeper-api.ts';
import { appOf, type KeeperHost } from './context.ts';
import { cgroupsWith, hasMounted } from './freeze.ts';

function sandboxConfigOf({ sandboxesDir }: MasterConfig, app: string): SandboxConfig {
  const loaded = loadSandbox(join(sandboxesDir, `${sandboxOf(app)}.yaml`));
  if (loaded.kind === 'refused') throw new KeeperError('failed', loaded.problems.map(formatProblem).join('; '));
  return loaded.value;
}

/** The folder that has APP/VOLUME. */
export function volumesRootOf(master: MasterConfig): string {
  const anyApp = 'any-app';
  const { volumesDir } = sandboxConfigOf(master, anyApp);
  if (volumesDir !== null && basename(volumesDir) === anyApp) return dirname(volumesDir);
  throw new KeeperError('unsupported', `volumes-dir in ${master.sandboxesDir}/app@.yaml must end with /@{name}`);
}

export function installedHost(master: MasterConfig, machineId: string, log: (text: string) => void): KeeperHost {
  const tree = treeClient(join(master.runtimeDir, 'tree.sock'), 30_000);
  const restart = async ({ containers, by }: SuspendRequest, phases: readonly string[]): Promise<void> => {
    const all = (await tree.status()).containers;
    const found = all.filter(({ name, phase }) => containers.includes(name) && phases.includes(phase));
    await Promise.all(found.map(({ name }) => tree.restart(name, by)));
  };
  return {
    root: volumesRootOf(master),
    runtimeDir: master.runtimeDir,
    machineId,
    firstIdOf(app) {
      const config = sandboxConfigOf(master, app);
      const problem = claimIdRange(config, sandboxOf(app));
      if (problem !== null) throw new KeeperError('failed', problem);
      return config.uidMap[0]?.outside ?? 0;
    },
    async isBusy(volume) {
      const copies = await tree.copies().catch((error: Error) => {
        throw new KeeperError('busy', `it is not known whether a container is using ${volume}: ${error.message}`);
      });
      return copies[sandboxOf(appOf(volume))]?.[basename(volume)]?.busy === true;
    },
    async cgroupsOf(volumes) {
      try {
        const sandboxes = volumes.map((volume) => sandboxOf(appOf(volume)));
        return cgroupsWith(
          volumes,
          (await tree.status()).containers.filter(({ sandbox }) => sandboxes.includes(sandbox)),
        );
      } catch {
        // The tree does not answer, or a container has just ended.
        return null;
      }
    },
    async containersOf(volume) {
      const own = (await tree.status()).containers.filter(({ sandbox }) => sandbox === sandboxOf(appOf(volume)));
      return own.flatMap(({ name, pid }) =>
        pid !== null && existsSync(`/proc/${pid}/root`) && hasMounted(pid, [volume]) ? name : [],
      );
    },
    restart: (request) => restart(request, ['starting', 'running']),
    startWaiting: (request) => restart(request, ['waiting']),
    nowMs: Date.now,
    log,
  };
}
