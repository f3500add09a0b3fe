import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppFacts } from '../../apps/host/facts.ts';
import { HostStorage } from '../../apps/host/storage.ts';
import { appsStateOf } from '../../apps/model/state.ts';
import { Pace } from '../../apps/volumes/copies/chunks.ts';
import { Inbox } from '../../apps/volumes/copies/inbox.ts';
import { LeaseOffice } from '../../apps/volumes/copies/lease-office.ts';
import { Outbox } from '../../apps/volumes/copies/outbox.ts';
import { Sender } from '../../apps/volumes/copies/sender.ts';
import { encryptedChannel } from '../../apps/volumes/copies/wire.ts';
import { isObject, type JsonObject } from '../../base/json.ts';
import { repeater } from '../../base/repeater.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { PeerConnector } from '../../http/peers/peer-connector.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { TreeAccess } from '../containers/tree.ts';
import type { Stops } from '../daemon.ts';
import { keeperOf } from './keeper.ts';

export interface StorageOptions {
  readonly verwalter: Verwalter;
  readonly cluster: Cluster;
  readonly http: PeerClient;
  readonly connector: PeerConnector | undefined;
  readonly tree: TreeAccess;
  readonly keys: readonly Uint8Array[];
  readonly storageDir: string;
  readonly lithosMaster: string;
}

export interface StorageHost {
  isSetUp(): boolean;
  /** The folders of volumes, as the tree has last reported them. */
  folders(): AppFacts['volumes'];
  /** The facts have changed. */
  onChange(): void;
}

const idleMs = 10_000;
/** Changes come in bursts, and verwalter must not be called from its own listeners. */
const burstMs = 5;

/** Connects the keeper with the schedule and with the keepers of other hosts. */
export function startStorage(
  options: StorageOptions,
  host: StorageHost,
  { stops, warn }: Pick<Stops, 'stops' | 'warn'>,
) {
  const { verwalter, cluster: peers, http, tree } = options;
  const { onChange } = host;
  const hostId = peers.self.id;
  const state = () => appsStateOf(verwalter.schedule()?.data);
  const addrOf = (id: string | undefined) =>
    peers.members().find((member) => member.id === id && member.liveness !== 'dead')?.addr;
  const wake = (): void => loop.wake();

  const keeper = keeperOf(options.lithosMaster);
  const channel = encryptedChannel(options.keys, options.connector);
  const outbox = new Outbox(keeper, channel, new Pace(() => rateOf(verwalter.metadata().machine)));
  const inbox = new Inbox({ keeper, channel, hostId, state, addrOf, onReceived: wake });
  const sender = new Sender({
    keeper,
    outbox,
    target(name) {
      const known = state()?.hosts[name];
      const addr = addrOf(known?.id);
      return addr === undefined ? undefined : { addr, hasPool: known?.pool === true };
    },
    lastUse(volume) {
      const folder = host.folders()?.[volume];
      return folder?.busy ? undefined : folder?.used;
    },
    onChange: wake,
  });
  const isConfirmed = (): boolean => verwalter.status().scheduleStatus === 'ok';
  const storage = new HostStorage({ keeper, sender, hostId, state, isConfirmed, onChange });
  const file = join(options.storageDir, 'lease-votes.json');
  const office = new LeaseOffice({ peers, http, state, tree: tree.client, file, onChange });

  const every = (pass: () => Promise<number | null>) =>
    repeater(async () => {
      await sleep(burstMs);
      return host.isSetUp() ? pass() : idleMs;
    }, warn);
  const [loop, leaseLoop] = [every(() => storage.pass()), every(() => office.pass())];
  let hash: string | undefined;
  const follow = (): void => {
    // Every round is a change, and the keeper need not be asked after each.
    const now = isConfirmed() ? verwalter.schedule()?.hash : undefined;
    if (now !== hash) wake();
    hash = now;
    leaseLoop.wake();
  };
  wake();
  leaseLoop.wake();
  stops.push(
    loop.stop,
    leaseLoop.stop,
    verwalter.onChange(() => queueMicrotask(follow)),
    () => sender.stop(),
    () => inbox.stop(),
    () => channel.stop(),
  );
  return {
    keeper,
    list: () => storage.list,
    notes: () => storage.notes(),
    facts: (): Pick<AppFacts, 'keeper' | 'leases'> => ({ keeper: storage.facts, leases: office.facts() }),
    problems: (): readonly string[] => [...storage.problems, ...office.problems],
    routes: [inbox.route, ...outbox.routes, ...office.routes],
  };
}

/** machine/copies.yaml limits what this host sends. */
function rateOf({ copies }: JsonObject): number | null {
  const mebibytes = isObject(copies) ? copies['mib-per-second'] : undefined;
  return typeof mebibytes === 'number' && mebibytes > 0 ? mebibytes * 2 ** 20 : null;
}
