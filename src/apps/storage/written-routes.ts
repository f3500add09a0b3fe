// Looks at the files that the instances of an app have written outside their volumes, on request.

import { existsSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import type { Readable } from 'node:stream';
import { type HttpReply, type HttpRequest, json, problem, type Route } from '../../http/route.ts';
import { canHoldOverlay } from '../../lithos/written/disk.ts';
import { keptFoldersOf, leafOf, upperOf } from '../../lithos/written/places.ts';
import { askHosts, valueOrReason } from '../../verwalter/ask-hosts.ts';
import { parseInstance, sandboxOf } from '../model/names.ts';
import { type AppState, appsOf, containerName, specOf } from '../model/state.ts';
import type { StorageContext } from './context.ts';
import { writtenRootIn } from './disk-routes.ts';
import { dataFolders, type WrittenData, type WrittenFile, type WrittenView } from './model/written.ts';
import { start } from './pool/programs.ts';

const peerPath = '/v1/peer/written';
/** Commands wait for the answer, so a large folder is read only in part. */
const listMs = 2_000;
/** For each host. */
const mostDiscarded = 6;
const mostListedBytes = 4 * 2 ** 20;
/** These have no data, and could use up the limits. */
const manyFiles = String.raw`.*/upper/\(.*/\)?\(node_modules\|site-packages\|vendor\|\.?cache\|tmp\)`;

/** find(1) follows no link, even if the program replaces a folder meanwhile. */
async function filesIn(folder: string): Promise<readonly WrittenFile[]> {
  const { child } = start([
    'find',
    folder,
    '-xdev',
    '-regex',
    manyFiles,
    '-prune',
    '-o',
    '-type',
    'f',
    '-printf',
    '%b %T@ %s /%P\\0',
  ]);
  const sinceMs = statSync(folder, { throwIfNoEntry: false })?.birthtimeMs ?? 0;
  const timer = setTimeout(() => child.kill(), listMs);
  let text = '';
  for await (const chunk of (child.stdout as Readable).setEncoding('utf8')) {
    text += chunk;
    if (text.length > mostListedBytes) break;
  }
  clearTimeout(timer);
  child.kill();
  return text
    .split('\0')
    .slice(0, -1)
    .flatMap((entry) => {
      const [, blocks, seconds, bytes, path] = /^([1-9]\d*) (\S+) (\d+) (.+)$/s.exec(entry) ?? [];
      // A file of the image that has only a new owner or mode keeps its time, and takes at most a block for its marks.
      const isOfImage = Number(blocks) <= 8 && Number(seconds) * 1000 < sinceMs;
      return path === undefined || isOfImage ? [] : { path, bytes: Number(bytes) };
    });
}

type HostAnswer = Required<Pick<WrittenView, 'instances' | 'discarded'>> & Pick<WrittenView, 'cannotKeep'>;

export function writtenRoutes({ cluster: peers, http, state, tree, sync }: StorageContext): readonly Route[] {
  const appNamed = (name: unknown): AppState | undefined => appsOf(state()).find((app) => app.name === name);
  const servingOf = ({ instances }: AppState) =>
    Object.entries(instances).filter(([, each]) => !each.kind && !each.leaving);

  /** `container` has the form `app@shop/web-r7-2.0`. */
  async function dataIn(
    app: AppState,
    container: string,
    folder: string,
    isKept: boolean,
  ): Promise<readonly WrittenData[]> {
    const { process, release, index } = parseInstance(container.replace(/^.*\/|\.\d+$/g, '')) ?? {};
    if (process === undefined) return [];
    const mounts = (specOf(app, release) ?? specOf(app, app.release))?.processes[process]?.writableMounts;
    const folders = dataFolders(await filesIn(folder), mounts);
    return folders.length === 0
      ? []
      : [{ process, name: `${process}.${index}`, host: peers.self.hostname, isKept, folders }];
  }

  async function own(app: AppState, withDiscarded: boolean): Promise<HostAnswer> {
    const { containers } = await tree.client().status();
    const serving = servingOf(app).map(([name]) => containerName(app.name, name));
    const present = containers.map(({ name, written }) =>
      written && serving.includes(name) ? dataIn(app, name, written.folder, written.isKept) : [],
    );
    const root = writtenRootIn(sync);
    const former = (root === null || !withDiscarded ? [] : keptFoldersOf(root, sandboxOf(app.name)))
      .map((folder) => ({ leaf: leafOf(basename(folder)) ?? '', folder: upperOf(folder) }))
      .filter(({ folder }) => !containers.some(({ written }) => written?.folder === folder))
      .slice(0, mostDiscarded)
      .map(async ({ leaf, folder }) => (await dataIn(app, leaf, folder, true)).map((each) => ({ ...each, folder })));
    const [instances, discarded] = [(await Promise.all(present)).flat(), (await Promise.all(former)).flat()];
    const shouldKeep = servingOf(app).some(
      ([instance, { files }]) => files && containers.some(({ name }) => name === containerName(app.name, instance)),
    );
    const isInMemory = shouldKeep && root !== null && existsSync(root) && !canHoldOverlay(root);
    return { instances, discarded, ...(isInMemory && { cannotKeep: [peers.self.hostname] }) };
  }

  async function all({ params, query }: HttpRequest): Promise<HttpReply> {
    const app = appNamed(params.app);
    if (app === undefined) return problem(404, `there is no app ${params.app}`);
    const writers = servingOf(app).flatMap(([, each]) =>
      specOf(app, each.release)?.processes[each.process]?.imageMode ? each : [],
    );
    // Former instances may have run on any host.
    const withDiscarded = query.has('discarded') && writers.some(({ files }) => files);
    const hosts = withDiscarded ? Object.keys(state()?.hosts ?? {}) : [...new Set(writers.map(({ host }) => host))];
    const path = `${peerPath}?app=${app.name}${withDiscarded ? '&discarded' : ''}`;
    const replies = await askHosts(peers, hosts.sort(), {
      own: () => own(app, withDiscarded),
      other: ({ addr }) => http.getJson(addr, path, 2 * listMs, mostListedBytes) as Promise<HostAnswer | string>,
      needs: 'kept-files',
      lostText: 'its agent does not answer',
    });
    const answers = replies.map((reply) => [reply.host, valueOrReason(reply)] as const);
    const found = answers.flatMap(([, answer]) => (typeof answer === 'string' ? [] : answer));
    const cannotKeep = found.flatMap((answer) => answer.cannotKeep ?? []);
    const view: WrittenView = {
      instances: found.flatMap(({ instances }) => instances),
      ...(withDiscarded && { discarded: found.flatMap(({ discarded }) => discarded) }),
      ...(cannotKeep.length > 0 && { cannotKeep }),
      silent: Object.fromEntries(
        answers.flatMap(([host, answer]) => (typeof answer === 'string' ? [[host, answer]] : [])),
      ),
    };
    return json(view);
  }

  return [
    {
      method: 'GET',
      path: '/v1/apps/:app/written',
      access: 'read',
      summary: 'folders outside the volumes in which instances have written what looks like data; ?discarded',
      handle: all,
    },
    {
      method: 'GET',
      path: peerPath,
      access: 'cluster',
      summary: 'the same of this host, for other agents; ?app=NAME',
      async handle({ query }) {
        const app = appNamed(query.get('app'));
        return json(app === undefined ? { instances: [], discarded: [] } : await own(app, query.has('discarded')));
      },
    },
  ];
}
