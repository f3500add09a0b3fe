import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { VaggaRefusal } from '../base/refusal.ts';
import type { Container } from '../config/container.ts';
import { namedContainer } from '../config/named-container.ts';
import { containersOfVolumes } from '../config/references.ts';
import { type Lock, loadLock } from '../lock/lock-file.ts';
import { containerIdMaps, type IdMaps } from '../run/own-id-maps.ts';
import { keptBuild, lastBuild, touchLastUse, useBuild } from '../store/commit.ts';
import { hideFromGit } from '../store/git-ignore.ts';
import { folderCache } from '../version/cache.ts';
import { loadSubConfig } from '../version/sub-config.ts';
import { type Version, versionOf } from '../version/version.ts';
import { makeBasesReady } from './bases.ts';
import type { BuildOne } from './build-anew.ts';
import type { Containers, Readiness, Workplace } from './workplace.ts';

/** The lower bound of the concurrency limit. Builds mostly wait for the network and the disk. */
const fewestBuilds = 4;

export function containersOf(place: Workplace, how: Readiness): Containers {
  const { project, settings, store, tell } = place;
  hideFromGit(store.links);
  const folders = new Map<string, string>();
  const underWay = new Map<string, Promise<string>>();
  const maps = new Map<string, IdMaps>();
  const turn = pLimit(Math.max(availableParallelism(), fewestBuilds));
  let build: Promise<BuildOne> | null = null;
  // Loaded lazily, so that an invalid lock file does not break commands that do not need it.
  let read: Lock | null = null;
  const lock = (): Lock => {
    read ??= loadLock(project.root);
    return read;
  };

  const containerOf = (name: string): Container => namedContainer(project, name);
  const mapsOf = (name: string): IdMaps => {
    const known = maps.get(name);
    if (known !== undefined) return known;
    const { uids, gids } = containerOf(name);
    const outcome = containerIdMaps(uids, gids);
    if ('problem' in outcome) throw new VaggaRefusal('launcher', outcome.problem);
    for (const warning of outcome.warnings) tell(`WARNING: ${warning}`);
    maps.set(name, outcome.value);
    return outcome.value;
  };
  const version = (name: string, details: boolean): Promise<Version> =>
    versionOf(project, name, {
      threads: availableParallelism(),
      details,
      cache: folderCache(join(store.cache, 'hash')),
      builtRoot: (other) => (folders.has(other) ? join(folders.get(other) ?? '', 'root') : null),
      subConfig: loadSubConfig,
      async dockerfile(step) {
        const [{ dockerfileParts }, { collectPolicy }] = await Promise.all([
          import('./dockerfile/inputs.ts'),
          import('./layers/collect.ts'),
        ]);
        return dockerfileParts(project.root, step, how.force, collectPolicy(settings));
      },
      lock: lock(),
      // Owners are hashed as container ids, so the same files give the same version for all users.
      ...mapsOf(name),
      warn: (message) => tell(`WARNING: ${message}`),
    });

  const ready = (name: string): Promise<string> => {
    const known = underWay.get(name) ?? makeReady(name);
    underWay.set(name, known);
    return known;
  };
  const makeReady = async (name: string): Promise<string> => {
    const container = containerOf(name);
    // The option requires an existing build. The setting skips the check only if a build exists.
    const last = how.versionCheck && (settings.versionCheck || how.force) ? null : lastBuild(store, name);
    if (last !== null) touchLastUse(last);
    const folder = last ?? (how.versionCheck ? await current(name, container) : null);
    if (folder === null) throw new VaggaRefusal('notReady', `container ${name} was never built`);
    folders.set(name, folder);
    await allReady(containersOfVolumes(container.volumes.values()));
    return folder;
  };
  // If one build fails, the running ones continue, so that the next attempt can reuse them.
  const allReady = async (names: readonly string[]): Promise<void> => {
    const ends = await Promise.allSettled(names.map(ready));
    const failure = ends.find((end) => end.status === 'rejected');
    if (failure !== undefined) throw failure.reason;
  };

  const current = async (name: string, container: Container): Promise<string> => {
    await makeBasesReady(container.setup, { root: project.root, containers: project.containers, allReady, folders });
    const found = await version(name, false);
    if (found.kind === 'failed') throw new VaggaRefusal('launcher', `container ${name}: ${found.reason}`);
    const hash = found.kind === 'known' ? found.hash : null;
    const kept = hash === null ? null : keptBuild(store, name, hash, mapsOf(name));
    place.debug?.(() => `container ${name}: version ${hash ?? 'not known yet'}, ${kept?.kind ?? 'to be built'}`);
    if (hash !== null && kept?.kind === 'current' && !how.force) return useBuild(store, name, hash);
    if (!how.build) {
      const why = found.kind === 'known' ? `version ${found.short}` : found.reason;
      throw new VaggaRefusal('notReady', `container ${name} must be built first (${why})`);
    }
    // The build code is loaded on demand, because most commands need no build.
    build ??= import('./build-anew.ts').then(({ buildAnew }) =>
      buildAnew({ place, how, folders, mapsOf, version, lock: lock() }),
    );
    const buildOne = await build;
    return turn(() => buildOne(name, container, hash));
  };

  return {
    ready,
    allReady,
    mapsOf,
    roots: () => new Map([...folders].map(([name, folder]) => [name, join(folder, 'root')])),
    version,
  };
}
