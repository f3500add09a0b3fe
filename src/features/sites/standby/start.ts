// Standbys as a part of the agent. Without an accepted site or a pair, it has no timer.

import { setTimeout as sleep } from 'node:timers/promises';
import { openCredentials } from '../../../apps/model/credentials.ts';
import type { HostSettings } from '../../../apps/model/host-settings.ts';
import { imagePath } from '../../../apps/model/missing-images.ts';
import { type Records, secretRecords } from '../../../apps/model/records.ts';
import type { StandbyFacts } from '../../../apps/model/standby.ts';
import type { StandbysView } from '../../../apps/model/standby-view.ts';
import type { AppState, AppsState } from '../../../apps/model/state.ts';
import type { Lifetime, StorageOptions } from '../../../apps/storage/context.ts';
import type { HostNotes } from '../../../apps/storage/model/host-notes.ts';
import { encryptedChannel } from '../../../apps/storage/replication/wire.ts';
import { errorText } from '../../../base/error-text.ts';
import { repeater } from '../../../base/repeater.ts';
import type { DatacentersView } from '../../../datacenters/api.ts';
import type { DirectAccess } from '../../../datacenters/port.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerStream } from '../../../http/peers/peer-streams.ts';
import { problem, type Route } from '../../../http/route.ts';
import { followedLeader } from '../../../verwalter/leader.ts';
import { unfinishedRecovery } from '../../backups/context.ts';
import { readSettings } from '../../ingress/settings.ts';
import { siteChannels } from './channels.ts';
import { isCleared } from './clearance.ts';
import { standbyContract } from './contract.ts';
import { pairView, partnerFacts } from './facts.ts';
import { Partnership, type PartnershipOptions } from './partnership.ts';
import { partnerRecords, standbyCredentials } from './records.ts';
import { type PairedApp, pairsOf } from './report.ts';
import { ownRouters } from './routers.ts';
import { standbyRoutes } from './routes.ts';

export interface StandbyOptions
  extends Pick<StorageOptions, 'verwalter' | 'cluster' | 'sync' | 'http' | 'keys' | 'connector'>,
    Pick<PartnershipOptions, 'secretsKeyFile' | 'certificates' | 'role' | 'release' | 'imagePart' | 'signer'> {
  readonly records: Records;
  readonly sites: { name(): string | null; ownView(): DatacentersView; readonly direct: DirectAccess };
  readonly settings: () => HostSettings | null;
  readonly state: () => AppsState | null;
  /** It rises with each change of a shared record of this kind whose name has the prefix. */
  readonly recordsVersion: (kind: string, prefix: string) => number;
  /** `isCleared` has become true. */
  readonly onCleared: () => void;
  readonly notes: (hosts: readonly string[]) => Promise<ReadonlyMap<string, HostNotes>>;
}

export interface Standbys {
  /** For the scheduler. Undefined unless this host leads. */
  facts(): StandbyFacts | undefined;
  /** That of the leader. Null: it does not answer. */
  view(): Promise<StandbysView | null>;
  /** Null unless this host leads. */
  ownView(): StandbysView | null;
  /** False from the start of the agent until it knows whether a standby has taken an app over. */
  isCleared(): boolean;
  readonly routes: readonly Route[];
  readonly peerStream: PeerStream;
}

const tickMs = 2_000;
const burstMs = 5;
const clearMs = 500;
const askLeaderMs = 1_000;

export function startStandbys(options: StandbyOptions, { stops, warn }: Lifetime): Standbys {
  const { verwalter, cluster: peers, sync, records, sites, secretsKeyFile } = options;
  const encrypted = encryptedChannel(options.keys, options.connector);
  const partnerships = new Map<string, Partnership>();
  let notes: ReadonlyMap<string, HostNotes> = new Map();
  let admitted = '';
  let published = '';
  const leads = (): boolean => peers.leadership().role === 'leader';
  /** A new leader first merges the schedules of all hosts. Its own may lack a change of roles. */
  const state = (): AppsState | null =>
    leads() && verwalter.schedule()?.origin === peers.self.id ? options.state() : null;
  const channels = siteChannels({
    ...{ access: sites.direct, keys: options.keys, connector: options.connector },
    leaderAddr: () => followedLeader(peers)?.addr ?? null,
    accept(site, stream) {
      if (partnerships.get(site)?.conversation.accept(stream) === undefined) stream.destroy();
    },
  });

  function admit(): void {
    const partners = [...partnerRecords.all(records)];
    const grounds = JSON.stringify([
      sites.name(),
      partners.map(([site, { sealed }]) => [site, sealed]),
      options.settings() !== null,
    ]);
    if (grounds === admitted) return;
    admitted = grounds;
    const keys = (options.settings() === null ? [] : partners).flatMap(([site, { sealed }]) => {
      try {
        return [[site, openCredentials(standbyCredentials, sealed, secretsKeyFile)] as const];
      } catch (error) {
        warn(`the site ${site}: ${errorText(error)}`);
        return [];
      }
    });
    channels.admit(sites.name(), new Map(keys));
  }

  function imageBytes({ name, releases, release }: AppState): number {
    const paths = (releases.find(({ number }) => number === release)?.images.split(' ') ?? []).map((id) =>
      imagePath(name, id),
    );
    const images = sync.summary.shares.flatMap((share) => share.images).filter(({ path }) => paths.includes(path));
    return images.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  function addrOf(hostname: string): string {
    const living = [peers.self, ...peers.members().filter(({ liveness }) => liveness !== 'dead')];
    const addr = living.find((each) => each.hostname === hostname)?.addr;
    if (addr === undefined) throw new Error(`${hostname} in ${sites.name()} is lost`);
    return addr;
  }

  function partnershipWith(site: string): Partnership {
    return new Partnership({
      ...options,
      ...{ site, state, encrypted, imageBytes, addrOf, addr: peers.self.addr, log: warn, onChange: loop.wake },
      here: () => sites.name() ?? 'this site',
      partner: () => partnerRecords.all(records).get(site),
      isRecovering() {
        const recovery = unfinishedRecovery(options.settings);
        return recovery !== null && !recovery.isHeld;
      },
      secretsVersion: (app) => options.recordsVersion(secretRecords.kind, `${app}:`),
      roles: () => Object.keys(verwalter.schedule()?.data.roles ?? {}),
      notes: () => notes,
      ownRouters: () => ownRouters(state(), readSettings(records), options.settings()),
      isLinked: () => sites.ownView().sites.some(({ name, state }) => name === site && state !== 'silent'),
      isPlaced: (path) => Object.values(sync.summary.ready).some((paths) => paths.includes(path)),
      dial: () => channels.dial(site),
    });
  }

  function facts(): StandbyFacts | undefined {
    const accepted = [...partnerRecords.all(records).keys()];
    if (!leads() || accepted.length + partnerships.size === 0) return undefined;
    return {
      here: sites.name() ?? 'this site',
      sites: Object.fromEntries([...partnerships].map(([site, each]) => [site, partnerFacts(each.knowledge())])),
      accepted: Object.fromEntries(accepted.map((site) => [site, true])),
    };
  }

  const loop = repeater(async () => {
    // Changes come in bursts, and verwalter must not be called from its own listeners.
    await sleep(burstMs);
    admit();
    const pairs = pairsOf(options.state());
    const wanted = new Set(
      leads() ? [...partnerRecords.all(records).keys(), ...pairs.map(({ standby }) => standby.site)] : [],
    );
    for (const [site, partnership] of partnerships) {
      if (wanted.has(site)) continue;
      partnership.stop();
      partnerships.delete(site);
    }
    for (const site of wanted) partnerships.set(site, partnerships.get(site) ?? partnershipWith(site));
    for (const partnership of partnerships.values()) partnership.follow();
    const before = published;
    published = JSON.stringify(facts()) ?? '';
    if (published !== before) verwalter.hurry();
    const hosts = pairsOf(state()).flatMap(({ standby: { role, volumes: paired }, volumes }) =>
      role === 'active' ? Object.values(volumes) : Object.values(paired).flatMap(({ host }) => host ?? []),
    );
    if (hosts.length > 0)
      void options.notes(hosts).then((fresh) => {
        notes = fresh;
      });
    return wanted.size > 0 ? tickMs : null;
  }, warn);

  function storedTimes({ name, standby }: PairedApp): Readonly<Record<string, number | null>> {
    const all = standby.role === 'standby' ? Object.entries(standby.volumes) : [];
    return Object.fromEntries(
      all.map(([volume, { host = '', current }]) => [
        volume,
        (current && notes.get(host)?.copying?.[`${name}/${volume}`]?.upTo) || null,
      ]),
    );
  }

  function ownView(): StandbysView | null {
    if (!leads()) return null;
    const known = new Map([...partnerships].map(([site, each]) => [site, each.knowledge()]));
    const apps = pairsOf(state()).flatMap((app) => {
      const knowledge = known.get(app.standby.site);
      return knowledge === undefined ? [] : [[app.name, pairView(app, knowledge, storedTimes(app), Date.now())]];
    });
    const partners = [...partnerRecords.all(records)].map(([site, { sealed: _, ...limits }]) => {
      const { isCurrent = false, silence = `The site ${site} does not answer.` } = known.get(site) ?? {};
      return { site, ...limits, problem: isCurrent ? null : silence };
    });
    return { here: sites.name(), partners, apps: Object.fromEntries(apps) };
  }

  async function view(): Promise<StandbysView | null> {
    const addr = followedLeader(peers)?.addr;
    if (addr === undefined) return ownView();
    const request = { addr, timeoutMs: askLeaderMs, maxBytes: 2 ** 22 };
    return askPeer(options.http, standbyContract, 'GET /v1/peer/standby', request).catch(() => null);
  }

  let wasCleared = false;
  const clearing = repeater(async () => {
    const hasPairs = pairsOf(options.state()).length > 0;
    const isConfirmed = verwalter.status().scheduleStatus === 'ok';
    wasCleared ||= isConfirmed && isCleared(options.state(), hasPairs ? await view() : null);
    if (wasCleared && hasPairs) options.onCleared();
    return wasCleared || !hasPairs ? null : clearMs;
  }, warn);
  const wakeIfUsed = (): void => {
    if (!wasCleared) queueMicrotask(clearing.wake);
    if (
      partnerships.size > 0 ||
      (leads() && (partnerRecords.all(records).size > 0 || pairsOf(options.state()).length > 0))
    )
      loop.wake();
  };
  loop.wake();
  stops.push(
    () => encrypted.stop(),
    () => {
      for (const partnership of partnerships.values()) partnership.stop();
    },
    loop.stop,
    clearing.stop,
    records.onChange(loop.wake),
    verwalter.onChange(wakeIfUsed),
    peers.onChange(wakeIfUsed),
  );
  return {
    ...{ facts, view, ownView, peerStream: channels.peerStream },
    isCleared: () => wasCleared || pairsOf(options.state()).length === 0,
    routes: standbyRoutes({
      ...{ records, secretsKeyFile, view, ownView, here: sites.name },
      publicKey: () => options.settings()?.secrets_key ?? null,
      send: async (site, call, body) =>
        (await partnerships.get(site)?.tunnel.send({ call, body })) ??
        problem(502, `this host has no connection to the site ${site}`),
    }),
  };
}
