import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isObject, type JsonObject } from '../../../base/json.ts';
import { repeater } from '../../../base/repeater.ts';
import type { AppFacts } from '../../host/facts.ts';
import type { StorageContext } from '../context.ts';
import { HostStorage } from '../host-storage.ts';
import { Pace } from './chunks.ts';
import { Inbox } from './inbox.ts';
import { LeaseOffice } from './lease-office.ts';
import { Outbox } from './outbox.ts';
import { Sender } from './sender.ts';
import { encryptedChannel } from './wire.ts';

const idleMs = 10_000;
/** Changes come in bursts, and verwalter must not be called from its own listeners. */
const burstMs = 5;

/** Connects the keeper with the schedule and with the keepers of other hosts. */
export function startReplication(context: StorageContext) {
  const { verwalter, cluster: peers, http, tree, keeper, state, onChange, stops, warn } = context;
  const hostId = peers.self.id;
  const addrOf = (id: string | undefined) =>
    peers.members().find((member) => member.id === id && member.liveness !== 'dead')?.addr;
  const wake = (): void => loop.wake();

  const channel = encryptedChannel(context.keys, context.connector);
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
      const folder = context.folders()?.[volume];
      return folder?.busy ? undefined : folder?.used;
    },
    onChange: wake,
  });
  const isConfirmed = (): boolean => verwalter.status().scheduleStatus === 'ok';
  const storage = new HostStorage({ keeper, sender, hostId, state, isConfirmed, onChange });
  const file = join(context.storageDir, 'lease-votes.json');
  const office = new LeaseOffice({ peers, http, state, tree: tree.client, file, onChange });

  const every = (pass: () => Promise<number | null>) =>
    repeater(async () => {
      await sleep(burstMs);
      return context.settings() === null ? idleMs : pass();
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
    /** The keeper's last answer, about 2 s old at most if there are volumes. Null: it does not answer. */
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
