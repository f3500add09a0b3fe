// Looks at the files that the instances of an app have written outside their volumes, on request.

import { existsSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import type { Readable } from 'node:stream';
import { workOn } from '../../base/at-once.ts';
import type { Answer } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { json, problem, type Reply, type Route } from '../../http/route.ts';
import type { ContainerStatus } from '../../lithos/tree/status.ts';
import { canHoldOverlay } from '../../lithos/written/disk.ts';
import { formerFolder, keptFoldersOf, leafOf, unusedMarkOf, upperOf } from '../../lithos/written/places.ts';
import { askHosts, valueOrReason } from '../../verwalter/ask-hosts.ts';
import { parseInstance, sandboxOf } from '../model/names.ts';
import { type AppState, containerName, specOf } from '../model/state.ts';
import type { StorageContext } from './context.ts';
import { storageContract as contract } from './contract.ts';
import { writtenRootIn } from './disk-routes.ts';
import {
  type DataFolder,
  type DiscardedFiles,
  dataFolders,
  type WrittenData,
  type WrittenView,
} from './model/written.ts';
import { listMs, listWritten, mostListedBytes, writtenTar } from './written-files.ts';

const searchesAtOnce = 6;

function appNamed({ state }: StorageContext, name: string | undefined): AppState | undefined {
  return Object.values(state()?.apps ?? {}).find((app) => app.name === name);
}

function servingOf({ instances }: AppState) {
  return Object.entries(instances).filter(([, each]) => !each.kind && !each.leaving);
}

/** The kept folders that no container has or is about to get, the newest first. Nothing changes them any more. */
function discardedFolders(
  { sync }: StorageContext,
  app: AppState,
  containers: readonly ContainerStatus[],
): readonly string[] {
  const [root, sandbox] = [writtenRootIn(sync), sandboxOf(app.name)];
  if (root === null) return [];
  const used = [...Object.entries(app.parked ?? {}), ...Object.entries(app.instances)]
    .flatMap(([process, { files }]) => (files ? [{ process, id: files.id }, ...(files.from ?? [])] : []))
    .map((each) => formerFolder(root, sandbox, each));
  return keptFoldersOf(root, sandbox).filter(
    (folder) => !used.includes(folder) && !containers.some(({ written }) => written?.folder === upperOf(folder)),
  );
}

/** `web-r7-2-ID`. Instances that started together differ in their names. */
function idOf(folder: string): string {
  return basename(folder).replace(/\.0@kept/, '');
}

/** The tar stream of what a former instance of the app has left on this host. */
export async function discardedTar(context: StorageContext, name: string, id: string): Promise<Readable> {
  const [app, { containers }] = [appNamed(context, name), await context.tree.client().status()];
  const folder = app && discardedFolders(context, app, containers).find((each) => idOf(each) === id);
  if (folder === undefined) throw new Error(`${name} has no discarded files ${id}; see stellwerk apps files ${name}`);
  return writtenTar(upperOf(folder));
}

export function writtenRoutes(context: StorageContext): readonly Route[] {
  const { cluster: peers, http, state, tree, sync } = context;
  /** By app and folder. Each deployment leaves one for a week, so they are searched only once. */
  const searched = new Map<string, ReadonlyMap<string, readonly DataFolder[]>>();

  /** `container` has the form `app@shop/web-r7-2.0`. */
  async function dataIn(app: AppState, container: string, upper: string, known?: readonly DataFolder[]) {
    const { process, release = 0, index } = parseInstance(container.replace(/^.*\/|\.\d+$/g, '')) ?? {};
    if (process === undefined) return null;
    const mounts = (specOf(app, release) ?? specOf(app, app.release))?.processes[process]?.writableMounts;
    const folders = known ?? dataFolders((await listWritten(upper)).files, mounts);
    return { release, data: { process, name: `${process}.${index}`, host: peers.self.hostname, folders } };
  }

  async function discardedOf(
    app: AppState,
    containers: readonly ContainerStatus[],
  ): Promise<readonly DiscardedFiles[]> {
    const [found, results] = [[] as DiscardedFiles[], new Map<string, readonly DataFolder[]>()];
    const endMs = performance.now() + listMs / 2;
    await workOn(discardedFolders(context, app, containers), searchesAtOnce, async (folder) => {
      const [known, isLate] = [searched.get(app.name)?.get(folder), performance.now() > endMs];
      const one = await dataIn(
        app,
        leafOf(basename(folder)) ?? '',
        upperOf(folder),
        known ?? (isLate ? [] : undefined),
      );
      if (one === null) return;
      // The next request searches the rest.
      if (known || !isLate) results.set(folder, one.data.folders);
      const discardedAt = Math.round(statSync(unusedMarkOf(folder), { throwIfNoEntry: false })?.mtimeMs ?? Date.now());
      found.push({
        ...one.data,
        isKept: true,
        id: idOf(folder),
        folder: upperOf(folder),
        release: one.release,
        discardedAt,
      });
    });
    searched.set(app.name, results);
    return found;
  }

  async function own(app: AppState, withDiscarded: boolean): Promise<Answer<'GET /v1/peer/written'>> {
    const { containers } = await tree.client().status();
    // With keep-files: false, the author has declared the files disposable.
    const serving = servingOf(app).flatMap(([name, { release, process }]) =>
      specOf(app, release)?.processes[process]?.keepsFiles === false ? [] : containerName(app.name, name),
    );
    const present = containers.map(async ({ name, written }): Promise<readonly WrittenData[]> => {
      const one = written && serving.includes(name) ? await dataIn(app, name, written.folder) : null;
      return one?.data.folders.length ? [{ ...one.data, isKept: written?.isKept === true }] : [];
    });
    const root = writtenRootIn(sync);
    const parked = Object.entries(root === null ? {} : (app.parked ?? {})).map(async ([process, { files, host }]) => {
      const isHere = app.halt && files && host === peers.self.hostname && !app.instances[process];
      const folder = isHere && formerFolder(root ?? '', sandboxOf(app.name), { process, id: files.id });
      const one = folder ? await dataIn(app, process, upperOf(folder)) : null;
      return one?.data.folders.length ? [{ ...one.data, isKept: true }] : [];
    });
    const [instances, discarded] = await Promise.all([
      Promise.all([...present, ...parked]),
      withDiscarded ? discardedOf(app, containers) : [],
    ]);
    const shouldKeep = servingOf(app).some(
      ([instance, { files }]) => files && containers.some(({ name }) => name === containerName(app.name, instance)),
    );
    const isInMemory = shouldKeep && root !== null && existsSync(root) && !canHoldOverlay(root);
    return { instances: instances.flat(), discarded, ...(isInMemory && { cannotKeep: [peers.self.hostname] }) };
  }

  async function all(name: string, wanted: string | undefined): Promise<Reply<WrittenView>> {
    const app = appNamed(context, name);
    if (app === undefined) return problem(404, `there is no app ${name}`);
    const writers = [
      ...servingOf(app).map(([, each]) => each),
      ...Object.values(app.halt ? (app.parked ?? {}) : {}),
    ].filter((each) => specOf(app, each.release)?.processes[each.process]?.imageMode);
    const mayHaveWritten =
      app.release === undefined ||
      wanted === 'all' ||
      Object.values(app.specs).some(({ processes }) => Object.values(processes).some(({ imageMode }) => imageMode));
    // Former instances may have run on any host.
    const withDiscarded = wanted !== undefined && mayHaveWritten;
    const hosts = withDiscarded ? Object.keys(state()?.hosts ?? {}) : [...new Set(writers.map(({ host }) => host))];
    const query = { app: app.name, discarded: withDiscarded };
    const request = { query, timeoutMs: 2 * listMs, maxBytes: mostListedBytes };
    const replies = await askHosts(peers, hosts.sort(), {
      own: () => own(app, withDiscarded),
      other: ({ addr }) => askPeer(http, contract, 'GET /v1/peer/written', { addr, ...request }),
      lostText: 'its agent does not answer',
    });
    const answers = replies.map((reply) => [reply.host, valueOrReason(reply)] as const);
    const found = answers.flatMap(([, answer]) => (typeof answer === 'string' ? [] : answer));
    const silent = Object.fromEntries(
      answers.flatMap(([host, answer]) => (typeof answer === 'string' ? [[host, answer]] : [])),
    );
    const unlisted = writers
      .filter(({ host, files }) => files?.written === 'data' && Object.hasOwn(silent, host))
      .map(({ process, index, host }) => ({ process, name: `${process}.${index}`, host, isKept: false, folders: [] }));
    const cannotKeep = found.flatMap((answer) => answer.cannotKeep ?? []);
    const discarded = found.flatMap((answer) => answer.discarded).sort((a, b) => b.discardedAt - a.discardedAt);
    const view: WrittenView = {
      instances: [...found.flatMap(({ instances }) => instances), ...unlisted],
      ...(withDiscarded && {
        discarded: discarded.filter(({ folders }) => folders.length > 0 || wanted === 'all'),
      }),
      ...(cannotKeep.length > 0 && { cannotKeep }),
      silent,
    };
    return json(view);
  }

  return [
    route(contract, 'GET /v1/apps/:app/written', ({ params, query }) => all(params.app, query.discarded)),
    route(contract, 'GET /v1/peer/written', async ({ query }) => {
      const app = appNamed(context, query.app);
      return json(app === undefined ? { instances: [], discarded: [] } : await own(app, query.discarded));
    }),
  ];
}
