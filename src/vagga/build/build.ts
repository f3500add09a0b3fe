/**
 * Builds a container.
 *
 * The caller runs this for each required container, dependencies first:
 *
 *     const maps = containerIdMaps(container.uids, container.gids);      // problem: exit code 121
 *     const outcome = await buildContainer({ name, container, hash, maps, built, … });
 *
 * `hash` is the version from src/vagga/version (at least 8 hex digits). `built` holds the folder of each container that
 * the steps refer to (!Container, !Build). The outcome `failed` means exit code 121. The caller prints its message; the
 * output of the steps is already on stderr. The unfinished folder remains for inspection until the next attempt.
 */

import { closeSync, existsSync, mkdirSync, openSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { serialize } from 'node:v8';
import { errorText } from '../../base/error-text.ts';
import { packageRoot } from '../../native/load.ts';
import { proxyVariables } from '../run/environment.ts';
import { removeAsNamespaceRoot } from '../run/namespace-root.ts';
import { plainSpec, runQuietly } from '../run/process.ts';
import { commitBuild, describeBuild, keptBuild, linkBuild, newestBuild, useBuild } from '../store/commit.ts';
import { indexAndLink } from '../store/indexing.ts';
import { buildLock, rootsFolder, shortHash, unfinishedFolder } from '../store/layout.ts';
import { lockFile } from '../store/lock.ts';
import { takeImage } from './image/take.ts';
import type { BuildJob } from './job.ts';
import { collectUnused, layerPlan } from './layers/request.ts';
import { eventsFd } from './progress.ts';
import type { BuildRequest } from './request.ts';
import { watched } from './watched.ts';

export type BuildOutcome =
  | { readonly kind: 'built'; readonly folder: string }
  | { readonly kind: 'current'; readonly folder: string }
  | { readonly kind: 'failed'; readonly problem: string };

/** Builds the container, unless this version is already built. */
export async function buildContainer(request: BuildRequest): Promise<BuildOutcome> {
  const { store, name, hash, maps, force, tell } = request;
  const lock = await lockFile(buildLock(store, name, hash), request.waitForLock, tell);
  if (lock.kind === 'busy') return failed('Other process is doing build, aborting');
  if (lock.kind === 'failed') return failed(lock.problem);
  try {
    // The previous holder of the lock may have built it.
    const kept = hash === null ? null : keptBuild(store, name, hash, maps);
    if (hash !== null && kept?.kind === 'current' && !force) {
      return { kind: 'current', folder: useBuild(store, name, hash) };
    }
    if (kept?.kind === 'other-ids')
      tell(`WARNING: the id maps of ${name} have changed since it was built; building it anew`);
    if (kept?.kind === 'damaged') tell(`WARNING: ${kept.file} is damaged; building ${name} anew`);
    return await buildLocked(request);
  } finally {
    lock.release();
  }
}

async function buildLocked(request: BuildRequest): Promise<BuildOutcome> {
  const { store, name, maps, tell } = request;
  const unfinished = unfinishedFolder(store, name, request.hash);
  const leftover = [unfinished, `${unfinished}.old`].filter((path) => existsSync(path));
  const wiped = await removeAsNamespaceRoot(maps, leftover);
  if (wiped !== null) return failed(wiped);

  const since = Date.now();
  mkdirSync(unfinished);
  mkdirSync(store.cache, { recursive: true });
  const exitCode = (await takeImage(request, unfinished)) ? 0 : await runBuilder(request, unfinished);
  if (typeof exitCode === 'string') return failed(exitCode);
  if (exitCode !== 0) return failed(`Error building container ${name}; its unfinished root is left in ${unfinished}`);

  const hash = request.hash ?? (await request.versionAfter());
  describeBuild(unfinished, maps);
  const before = request.autoClean === true ? newestBuild(store, name) : null;
  const indexed = await indexAndLink(unfinished, maps, request.indexing);
  if (indexed.told !== null) tell(indexed.told);
  const { folder, old } = commitBuild(store, name, hash, unfinished);
  linkBuild(store, name, hash);
  tell(`Container ${name} (${shortHash(hash)}) built in ${Math.round((Date.now() - since) / 1000)} seconds.`);
  for (const needless of new Set([old, before])) {
    if (needless === null || needless === folder) continue;
    const left = await removeAsNamespaceRoot(maps, [needless]);
    if (left !== null) tell(`WARNING: ${left}`);
  }
  if (request.layers !== null) await collectUnused(store, request.collect, tell);
  return { kind: 'built', folder };
}

/** Returns the builder's exit code, or the reason why it could not start. */
async function runBuilder(request: BuildRequest, unfinished: string): Promise<number | string> {
  const { env } = process;
  const hasDockerfile = request.container.setup.some(({ tag }) => tag === 'Dockerfile');
  const images = hasDockerfile
    ? await (await import('./dockerfile/images.ts')).buildImages(request).catch(errorText)
    : new Map();
  if (typeof images === 'string') return `container ${request.name}: ${images}`;
  const job: BuildJob = {
    name: request.name,
    root: join(unfinished, 'root'),
    project: request.project,
    cache: request.store.cache,
    externalVolumes: request.externalVolumes,
    container: request.container,
    containers: request.containers,
    built: request.built,
    images,
    environment: request.proxies ? proxyVariables(env) : new Map(),
    unmaskedProc: process.geteuid?.() !== 0,
    caCertificates: request.caCertificates,
    mirrors: request.mirrors,
    layers: request.layers === null ? null : layerPlan(request, request.layers),
    lock: request.lock,
  };
  const stdin = asStdin(rootsFolder(request.store), serialize(job));
  try {
    const spec = plainSpec({
      argv: [process.execPath, join(packageRoot(), 'dist', 'vagga-builder.js')],
      env: Object.fromEntries(
        Object.entries({ ...ofBundle(request.caCertificates), ...env }).filter(
          (entry): entry is [string, string] => entry[1] !== undefined,
        ),
      ),
      cwd: request.project,
      namespaces: { user: true, mount: true, pid: true, ipc: true, uts: false, cgroup: false, net: false },
      ...request.maps,
      // The builder needs the /proc of its own pid namespace to find the children that it starts.
      mounts: [{ kind: 'proc', target: '/proc', unmasked: true }],
    });
    const end = await watched(request.screen.begin(request.name), join(unfinished, logFile), ({ output, events }) =>
      runQuietly({ ...spec, stdio: [stdin, output, output], passedFds: [{ from: events, to: eventsFd }] }),
    );
    return 'kind' in end ? end.exitCode : end.message;
  } finally {
    closeSync(stdin);
  }
}

/** The builder needs the CA bundle for its own downloads and clones. */
function ofBundle(bundle: string | null): Readonly<Record<string, string>> {
  return bundle === null ? {} : { NODE_EXTRA_CA_CERTS: bundle, GIT_SSL_CAINFO: bundle };
}

/** The output of the build's programs, stored next to the root. */
const logFile = 'build.log';

/** Returns the descriptor of an unlinked file with these bytes. */
function asStdin(folder: string, bytes: Uint8Array): number {
  const path = join(folder, `.tmp.job.${process.pid}`);
  writeFileSync(path, bytes, { mode: 0o600 });
  const fd = openSync(path, 'r');
  unlinkSync(path);
  return fd;
}

function failed(problem: string): BuildOutcome {
  return { kind: 'failed', problem };
}
