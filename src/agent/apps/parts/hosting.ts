// What runs the instances of apps on this host, and what it knows about the other hosts.
import { AppHost } from '../../../apps/host/app-host.ts';
import { FactExchange } from '../../../apps/host/exchange.ts';
import { HostImages } from '../../../apps/host/host-images.ts';
import { keepFileWriter } from '../../../apps/host/keep-files.ts';
import { Witness } from '../../../apps/host/silence/witness.ts';
import { hasDamagedSchedule } from '../../../verwalter/schedule/storage.ts';
import { otherHosts } from '../../peers/other-hosts.ts';
import { type OtherKeys, otherKeys, refusesKeys } from '../../peers/other-keys.ts';
import { isShutOut } from '../../problems/estranged.ts';
import { removedRecords } from '../../removal/records.ts';
import type { AppsContext } from './context.ts';
import type { Routing } from './routing.ts';

export interface Hosting {
  readonly exchange: FactExchange;
  readonly images: HostImages;
  readonly witness: Witness;
  readonly strangers: OtherKeys;
  readonly host: AppHost;
}

export function startHosting(context: AppsContext, { router }: Routing): Hosting {
  const { options, lifetime, later, settings, state, isRemoved, isRemovedHost } = context;
  const { verwalter, cluster: peers, sync, records, http, tree } = options;
  const exchange = new FactExchange({
    peers,
    http,
    onChange: () => state() && verwalter.hurry(),
    onSent: verwalter.reported,
  });
  const images = new HostImages({
    hostname: peers.self.hostname,
    placed: () => sync.summary.ready,
    select: (selection) => sync.select(selection),
    onChange: later.wake,
  });
  const witness: Witness = new Witness({
    peers,
    state: () => (settings() && !isRemoved() ? state() : null),
    table: () => host.table,
    isRemoved: isRemovedHost,
    isTakenBack: (id) => records.isUnset(removedRecords.key(id)),
    onChange: later.wake,
    warn: lifetime.warn,
  });
  const strangers = otherKeys((addr) => refusesKeys(addr, options.keys), later.wake);
  const host = new AppHost({
    witness,
    isRemoved: () => isRemoved() || isShutOut(strangers.hosts(), otherHosts(state(), peers).length),
    isCleared: later.isCleared,
    mayStart: (state) => later.storage().mayStart(state),
    startLog: (database, isAdmitted) => later.storage().startLog(database, isAdmitted),
    isFenced: (volume) => later.storage().isFenced(volume),
    images,
    peers,
    verwalter,
    router,
    tree: tree.client,
    isTreeWatched: tree.isWatched,
    sync: () => sync.summary,
    moment: options.monitoring.cantal.moment,
    writeKeepLists: keepFileWriter(() => hasDamagedSchedule(options.storageDir)),
    onChange: later.wake,
  });
  return { exchange, images, witness, strangers, host };
}
