import { refusalTexts } from '../config/load-desired.ts';
import { wakeIdleKeeper } from '../daemons/idle-keeper.ts';
import { instanceNames } from '../instance/state-dirs.ts';
import { BadRequest } from '../tree/bad-request.ts';
import { extendLeases, type LeaseEnds } from '../tree/leases.ts';
import type { VolumeCopies, VolumeSizes } from '../tree/status.ts';
import { claimNamedVolume, removeVolumes, volumeCopies, volumesDirs } from '../volumes/folders.ts';
import type { VolumeClaim } from '../volumes/identity.ts';
import { volumeMeter } from '../volumes/sizes.ts';
import { holderOf } from './holders.ts';
import type { Shell, ShellOptions } from './shell.ts';

/** What clients of a tree can ask about volumes. */
export interface VolumeRequests {
  volumes(): Promise<VolumeSizes>;
  copies(): VolumeCopies;
  /** `name` is `SANDBOX/VOLUME`. */
  claimVolume(name: string, claim: VolumeClaim): void;
  removeVolumes(sandbox: string): void;
  extendLeases(ends: LeaseEnds): void;
}

export function volumeRequests({ master, log, nowMs }: ShellOptions, { state, configs }: Shell): VolumeRequests {
  const measure = volumeMeter();
  const holder = (path: string): string | null => holderOf(state(), path);
  return {
    volumes: () => measure(volumesDirs(configs.loaded())),
    copies: () => volumeCopies(volumesDirs(configs.loaded()), holder),
    extendLeases: (ends) => extendLeases(master.runtimeDir, ends),
    claimVolume(name, claim) {
      const text = claimNamedVolume(master, name, claim, { holderOf: holder, nowMs: nowMs() });
      if (text !== null) log.info(text);
      wakeIdleKeeper(master.runtimeDir);
    },
    removeVolumes(sandbox) {
      // Commands have only a state dir, and a refused process starts as soon as its image arrives.
      const names = [
        ...state().instances.keys(),
        ...instanceNames(master.stateDir),
        ...Object.keys(refusalTexts(configs.loaded())),
      ];
      const user = names.find((name) => name.startsWith(`${sandbox}/`));
      if (user !== undefined) throw new BadRequest(`${sandbox} still has containers: ${user}`);
      removeVolumes(master, sandbox).catch((error: Error) => log.error(`volumes of ${sandbox}: ${error.message}`));
      log.info(`${sandbox}: volumes removed`);
    },
  };
}
