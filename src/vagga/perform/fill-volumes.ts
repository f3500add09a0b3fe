import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { exitCodes } from '../base/exit-codes.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import { findCommand } from '../command-line/find-command.ts';
import type { Volume } from '../config/volumes.ts';
import { removeAsNamespaceRoot } from '../run/namespace-root.ts';
import { lockFile } from '../store/lock.ts';
import type { Perform, Performance } from './performance.ts';

export interface Filling {
  /** Volumes that this command initializes. They get their final names if it succeeds. */
  readonly names: ReadonlySet<string>;
  keep(): void;
  release(): void;
}

/**
 * Runs the init-commands of missing persistent volumes. If this command is itself a volume's init-command, it fills the
 * volume under a temporary name and an exclusive lock. A numeric result is the exit code of a failed init-command.
 */
export async function fillVolumes(
  performance: Performance,
  perform: Perform,
  command: string,
  container: string,
  volumes: ReadonlyMap<string, Volume>,
  /** Volumes that this command fills anyway. */
  filledBefore: ReadonlySet<string>,
): Promise<Filling | number> {
  const { place, containers } = performance;
  const maps = containers.mapsOf(container);
  const folder = join(place.store.storage, '.volumes');
  const own: string[] = [];
  const locks: (() => void)[] = [];
  const release = (): void => {
    for (const unlock of locks.splice(0)) unlock();
  };
  for (const volume of volumes.values()) {
    if (volume.tag !== 'Persistent' || volume.value.initCommand === null) continue;
    const { name, initCommand } = volume.value;
    if (existsSync(join(folder, name)) || filledBefore.has(name)) continue;
    if (findCommand(place.project, initCommand)?.name !== command) {
      const code = await perform(performance, initCommand, []);
      if (code !== exitCodes.ok) return code;
      continue;
    }
    const unfinished = join(folder, `.tmp.${name}`);
    mkdirSync(folder, { recursive: true });
    const lock = await lockFile(`${unfinished}.lock`, true, place.tell);
    if (lock.kind !== 'locked') {
      release();
      throw new VaggaRefusal('container', lock.kind === 'busy' ? `volume ${name} is being filled` : lock.problem);
    }
    locks.push(lock.release);
    // The previous holder of the lock may have filled it.
    if (existsSync(join(folder, name))) continue;
    const left = existsSync(unfinished) ? await removeAsNamespaceRoot(maps, [unfinished]) : null;
    if (left !== null) {
      release();
      throw new VaggaRefusal('container', left);
    }
    own.push(name);
  }
  return {
    names: new Set(own),
    keep() {
      for (const name of own) renameSync(join(folder, `.tmp.${name}`), join(folder, name));
    },
    release,
  };
}
