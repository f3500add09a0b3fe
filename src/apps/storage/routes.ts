// Collects the volumes of all hosts, and passes operations on to the keeper of the host that has the data.

import { fields, text, whole } from '../../base/checks.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject } from '../../base/json.ts';
import { refusalFor } from '../../http/access/rights.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { type HttpReply, type HttpRequest, json, problem, type Route } from '../../http/route.ts';
import { askHosts, livingHost, valueOrReason } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { appNamePattern } from '../model/names.ts';
import { type AppsState, volumesOf } from '../model/state.ts';
import {
  type OperationAnswer,
  type OperationName,
  type OperationRequest,
  operationMs,
  operationNames,
  type SnapshotPlace,
} from './model/operations.ts';
import { type VolumesView, volumesPath, volumesView } from './model/view.ts';
import { type Keeper, KeeperError, type KeeperList, snapshotIdPattern } from './pool/api.ts';
import { slowWork } from './slow-work.ts';

export interface VolumeRoutesOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'getJson' | 'postOnce'>;
  readonly state: () => AppsState | null;
  readonly isDrained: (hostId: string) => boolean;
  readonly keeper: Keeper;
  /** The keeper's last list. */
  readonly kept: () => KeeperList | null;
}

interface Operation extends Omit<OperationRequest, 'host'> {
  readonly name: OperationName;
  readonly app: string;
  readonly volume: string;
}

/** Gives a volume of this host a snapshot with the files of another one, and returns its id. */
export type CopySnapshot = (
  from: SnapshotPlace,
  to: { readonly volume: string; readonly label: string },
) => Promise<string>;

const isPlace = fields({
  app: text(appNamePattern),
  volume: text(/^\w[\w.-]*$/),
  host: text(/./),
  snapshot: text(snapshotIdPattern),
});

const peerPath = '/v1/peer/volumes';
const listMs = 5_000;
const maxBytes = 64 * 1024 * 1024;
const noKeeper = 'the storage service does not run there; see stellwerk doctor on that host';

function reasonOf(error: unknown): string {
  return error instanceof KeeperError && error.code === 'absent' ? noKeeper : errorText(error);
}

/** Why the schedule does not allow the operation yet. The scheduler's action comes first, so no process is surprised. */
export function operationObstacle(
  state: AppsState | null,
  { name, app, volume, to, snapshot }: Operation,
): string | null {
  if (name === 'snapshot' || isSlow(name)) return null;
  if (name === 'unremove') {
    // The order would remove the volume again.
    const removals = state?.apps[app]?.orders?.filter((order) => order.kind === 'remove' && order.volume === volume);
    const hosts = (removals ?? []).flatMap((order) => Object.values(order.hosts));
    return hosts.some(({ silent, failure }) => !silent && !failure) ? `${app}/${volume} is still being removed` : null;
  }
  if (state === null) return 'this host has no schedule';
  const known = state.apps[app];
  if (name === 'discard')
    return known?.identities[volume]?.snapshot === snapshot ? 'that snapshot is being restored' : null;
  if (known !== undefined && Object.hasOwn(known.volumes, volume)) return `the scheduler still uses ${app}/${volume}`;
  if (name === 'rename' && known?.renamed?.[volume] !== to) return `the scheduler has not renamed ${app}/${volume}`;
  const holder = known && Object.values(known.instances).find((each) => volumesOf(known, each).includes(volume));
  return holder ? `${holder.process} has not stopped yet` : null;
}

function isSlow(name: OperationName): name is 'rewind' | 'copy' | 'clone' {
  return name === 'rewind' || name === 'copy' || name === 'clone';
}

/** Further fields would reach the transfer. */
function placeOf({ app, volume, host, snapshot }: SnapshotPlace): SnapshotPlace {
  return { app, volume, host, snapshot };
}

async function ownList({ keeper, kept }: VolumeRoutesOptions, query: URLSearchParams): Promise<KeeperList | string> {
  const list = (query.has('fresh') ? null : kept()) ?? (await keeper.list().catch(reasonOf));
  const app = query.get('app');
  if (typeof list === 'string' || app === null) return list;
  const volumes = Object.entries(list.volumes).filter(([volume]) => volume.startsWith(`${app}/`));
  return { ...list, volumes: Object.fromEntries(volumes) };
}

/** Asks all living hosts. `query` is that of GET /v1/volumes. */
export async function listVolumes(options: VolumeRoutesOptions, query = new URLSearchParams()): Promise<VolumesView> {
  const app = query.get('app');
  const asked = new URLSearchParams({ ...(app !== null && { app }), ...(query.has('fresh') && { fresh: '' }) });
  // A restore chooses the first host that has its snapshot, and a drained one would refuse the volume.
  const all = Object.keys(options.state()?.hosts ?? {});
  const drained = new Set(all.filter((host) => options.isDrained(livingHost(options.peers, host)?.id ?? '')));
  const hosts = [...all.filter((host) => !drained.has(host)), ...drained];
  // The receiver drops the ? of an empty query, so the signature would not match.
  const path = asked.size === 0 ? peerPath : `${peerPath}?${asked}`;
  const replies = await askHosts(options.peers, hosts, {
    own: () => ownList(options, asked),
    other: async ({ addr }) =>
      ((await options.http.getJson(addr, path, listMs, maxBytes)) as { readonly list: KeeperList | string }).list,
  });
  return volumesView(options.state(), new Map(replies.map((reply) => [reply.host, valueOrReason(reply)])), app);
}

export function volumeRoutes(options: VolumeRoutesOptions, copySnapshot: CopySnapshot): readonly Route[] {
  const { peers, http, state, keeper } = options;
  const slowly = slowWork();

  async function list({ query }: HttpRequest): Promise<HttpReply> {
    return json(await listVolumes(options, query));
  }

  async function perform(operation: Operation): Promise<OperationAnswer> {
    const { name, app, volume, to, label, snapshot = '' } = operation;
    const obstacle = operationObstacle(state(), operation);
    if (obstacle !== null) return { error: obstacle, retry: true };
    try {
      if (name === 'snapshot') {
        const volumes = volume.split(',').map((each) => `${app}/${each}`);
        const taken = await keeper.snapshot(volumes, { reason: 'manual', ...(label !== undefined && { label }) });
        return { snapshots: taken.map(({ id, atMs }) => ({ id, atMs })) };
      }
      const title = `${app}/${volume}`;
      if (isSlow(name)) {
        const { atMs = 0, from, label = '' } = operation;
        return await slowly(`${title} ${label}`, async () => {
          if (name === 'clone') return { folder: await keeper.clone(title, `${app}/${to}`) };
          if (name === 'copy' && from) return { snapshot: await copySnapshot(from, { volume: title, label }) };
          return keeper.rewind(title, { atMs, label });
        });
      }
      if (name === 'rename') await keeper.rename(title, `${app}/${to}`);
      else if (name === 'discard') await keeper.discard(title, snapshot);
      else await keeper[name](title);
      return {};
    } catch (error) {
      return { error: reasonOf(error), ...(error instanceof KeeperError && error.code === 'busy' && { retry: true }) };
    }
  }

  async function operate({ params, body, grant }: HttpRequest): Promise<HttpReply> {
    const { app = '', volume = '' } = params;
    const refusal = refusalFor(grant, app);
    if (refusal !== null) return problem(403, refusal);
    const name = operationNames.find((each) => each === params.operation);
    if (name === undefined) return problem(404, `the operations are ${operationNames.join(', ')}`);
    const { host, to, label, snapshot, atMs, from } = isObject(body) ? body : {};
    const needed = name === 'rename' ? to : name === 'discard' ? snapshot : '';
    if (!appNamePattern.test(app) || typeof host !== 'string' || typeof needed !== 'string')
      return problem(400, 'the body is {"host": NAME}, and also has "to" for rename and "snapshot" for discard');
    if (name === 'rewind' && !(typeof label === 'string' && whole(0, 8.64e15)(atMs)))
      return problem(400, 'the body is {"host": NAME, "label": TEXT, "atMs": TIME}');
    if (name === 'copy' && !(typeof label === 'string' && isPlace(from)))
      return problem(400, 'the body is {"host": NAME, "label": TEXT, "from": {"app", "volume", "host", "snapshot"}}');
    if (name === 'clone' && !(typeof label === 'string' && typeof to === 'string'))
      return problem(400, 'the body is {"host": NAME, "label": TEXT, "to": VOLUME}');
    const source = name === 'copy' ? placeOf(from as unknown as SnapshotPlace) : undefined;
    const ofSource = source && refusalFor(grant, source.app);
    if (ofSource) return problem(403, ofSource);
    const node = livingHost(peers, String(host));
    if (node === undefined) return problem(404, `${host} is unknown or lost`);
    const operation: Operation = {
      ...{ name, app, volume },
      ...(typeof to === 'string' && { to }),
      ...(typeof snapshot === 'string' && { snapshot }),
      ...(name === 'rewind' && { atMs: atMs as number }),
      ...(source && { from: source }),
      // The prefix keeps people from using the labels of releases and backups.
      ...(typeof label === 'string' && { label: `manual ${label}` }),
    };
    const answer = (await (node.id === peers.self.id
      ? perform(operation)
      : http.postOnce(node.addr, peerPath, operation, operationMs, maxBytes).catch((error) => ({
          error: errorText(error),
          // The label makes it safe to ask again, for example after a restart of that agent.
          ...(isSlow(name) && { retry: true }),
        })))) as OperationAnswer;
    return answer.error === undefined ? json(answer) : json({ ...answer, error: `${host}: ${answer.error}` }, 409);
  }

  return [
    {
      method: 'GET',
      path: volumesPath,
      access: 'read',
      summary: 'the volumes and snapshots of all hosts; ?app=APP',
      handle: list,
    },
    {
      method: 'POST',
      path: `${volumesPath}/:app/:volume/:operation`,
      access: 'act',
      byRole: true,
      summary: `{host} → the storage service of that host does the operation: ${operationNames.join(', ')}`,
      handle: operate,
    },
    {
      method: 'GET',
      path: peerPath,
      access: 'cluster',
      summary: 'the volumes and snapshots of this host, for other agents',
      handle: async ({ query }) => json({ list: await ownList(options, query) }),
    },
    {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      summary: 'another agent passes on an operation on a volume of this host',
      // On a machine without a key anybody could claim to be an agent.
      handle: async ({ principal, body }) =>
        principal === 'cluster'
          ? json(await perform(body as Operation))
          : problem(403, 'agents without a cluster key pass on no operations: ask the agent of that host itself'),
    },
  ];
}
