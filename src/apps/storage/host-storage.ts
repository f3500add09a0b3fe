// Passes the schedule's wishes on to the keeper, and tells the scheduler what the keeper has.

import { errorText } from '../../base/error-text.ts';
import { groupBy } from '../../base/group-by.ts';
import type { KeeperFacts, StoredFacts } from '../model/host-facts.ts';
import { type AppsState, appsOf, storageOf } from '../model/state.ts';
import { duePromotions, dueSnapshots, ownIdentities } from './claims.ts';
import type { Receiver } from './durability/receiver.ts';
import { HostOrders } from './host-orders.ts';
import { copyFacts, dueInspections, Inspections } from './inspections.ts';
import { awaitsLog } from './log-start.ts';
import { liveDamageOf } from './model/damage-view.ts';
import type { CopyProgress } from './model/host-notes.ts';
import { type Keeper, KeeperError, type KeeperList, type KeptVolume } from './model/keeper-api.ts';
import { replicasOf } from './model/replicas.ts';
import { containersOf } from './model/users.ts';
import { isPremature, lastRemovalOf, orderProblem, ownOrders } from './order-plan.ts';
import { appOf } from './pool/context.ts';
import { canAsk, historyOf, type Inquiry, mayStart, preparationMs, verdictsOn } from './replication/boot-check.ts';
import { leftSpares, missedCopies, ofSameApp } from './replication/left-copies.ts';
import type { Order } from './replication/orders.ts';
import { cleanupOf, dueOrders, identityAt } from './replication/plan.ts';
import type { Sender } from './replication/sender/shell.ts';

export interface HostStorageOptions {
  readonly keeper: Keeper;
  readonly sender: Sender;
  readonly receiver: Pick<Receiver, 'follow' | 'complete' | 'facts'>;
  readonly hostId: string;
  readonly state: () => AppsState | null;
  /** Whether a leader has confirmed the state. A stored one may be out of date, and is good only for sending copies. */
  readonly isConfirmed: () => boolean;
  /** Whether the programs with volumes have not started since the boot. */
  readonly isBooting: () => boolean;
  readonly nowMs: () => number;
  /** The facts or the folders have changed. */
  readonly onChange: () => void;
  /** Asks for a pass. */
  readonly wake: () => void;
}

/** By `APP/VOLUME`: what the holder knows about each copy by host, and the time of this host's own copy. */
export type CopyNotes = Readonly<
  Record<string, { readonly sent: Readonly<Record<string, CopyProgress>>; readonly upTo: number | null }>
>;

const pauses = { waiting: 200, usual: 2_000, absent: 5_000, unused: 10_000 } as const;

/** It has its own loop, because the keeper may take long and must not delay the checks of instances. */
export class HostStorage {
  readonly #options: HostStorageOptions;
  readonly #orders: HostOrders;
  readonly #inspections: Inspections;
  #saved = new Map<string, NonNullable<StoredFacts['saved']>>();
  #refused = new Map<string, NonNullable<StoredFacts['refused']>>();
  /** When a confirmed state has first asked for the start after the boot. */
  #confirmedAtMs: number | undefined;
  /** Since when the copies have had the chance to answer. */
  #askedAtMs: number | undefined;
  /** Null: no keeper answers. */
  list: KeeperList | null = null;
  facts: KeeperFacts | undefined;
  problems: readonly string[] = [];

  constructor(options: HostStorageOptions) {
    this.#options = options;
    this.#orders = new HostOrders(options.keeper, options.hostId);
    this.#inspections = new Inspections(options.keeper, options.wake);
  }

  /** Returns the time until the next pass. Passes must not overlap. */
  async pass(): Promise<number> {
    const { keeper, sender, receiver, hostId, state, isConfirmed, onChange } = this.#options;
    const confirmed = (): AppsState | null => (isConfirmed() ? state() : null);
    const problems = ownOrders(state(), hostId).flatMap((each) => orderProblem(each) ?? []);
    const isOrderWaiting = await this.#orders.pass(confirmed);
    const promotions = await this.#promote(confirmed());
    await this.#save(confirmed());
    const inspected = this.#inspections.ended();
    const list = await keeper.list().catch((error) => {
      if (!(error instanceof KeeperError && error.code === 'absent')) problems.push(`keeper: ${errorText(error)}`);
      return null;
    });
    problems.push(...(list?.strayLogs ?? []));
    const orders = this.#dueOrders(state());
    if (list !== null) sender.follow(orders, list);
    if (list !== null) this.#inspections.follow(dueInspections(state(), hostId, list));
    const allFacts = (): string => JSON.stringify([this.facts, ...receiver.facts]);
    const before = allFacts();
    await receiver.follow(list).catch((error) => problems.push(`received logs: ${errorText(error)}`));
    [this.list, this.facts] = [list, list === null ? undefined : this.#factsOf(list, inspected)];
    if (promotions > 0 || allFacts() !== before) onChange();

    for (const [volume, kept] of Object.entries(list?.volumes ?? {})) {
      await this.#tend(confirmed(), volume, kept, list?.volumes ?? {}).catch((error) => {
        if (!isBusy(error)) problems.push(`the volume ${volume}: ${errorText(error)}`);
      });
    }
    this.problems = [...problems, ...[...this.#refused].map(([volume, { text }]) => `the volume ${volume}: ${text}`)];
    if (list === null) return pauses.absent;
    const hasVolumes = appsOf(state()).some(({ volumes }) => Object.keys(volumes).length > 0);
    if (!hasVolumes && Object.keys(list.volumes).length === 0) return pauses.unused;
    const isWaiting = promotions > this.#refused.size || orders.some(({ move }) => move?.phase === 'stop');
    return isWaiting || isOrderWaiting ? pauses.waiting : pauses.usual;
  }

  /** Whether the programs with volumes may start after the boot. Call it with a confirmed state. */
  mayStart(state: AppsState): boolean {
    const { hostId, nowMs } = this.#options;
    this.#confirmedAtMs ??= nowMs();
    if (!canAsk(state, hostId, this.list) && nowMs() - this.#confirmedAtMs < preparationMs) return false;
    this.#askedAtMs ??= nowMs();
    return mayStart(state, this.#inquiry(state, this.list));
  }

  #dueOrders(state: AppsState | null): readonly Order[] {
    const { hostId, isBooting } = this.#options;
    return dueOrders(state, hostId, isBooting()).filter((order) => !isPremature(state, order));
  }

  #inquiry(state: AppsState | null, list: Inquiry['list']): Inquiry {
    const { sender, nowMs } = this.#options;
    const asked = this.#dueOrders(state).map((order) => ({ order, verdict: sender.verdict(order) }));
    return { asked, list, waitedMs: this.#askedAtMs === undefined ? 0 : nowMs() - this.#askedAtMs };
  }

  notes(): CopyNotes {
    const entries = Object.entries(this.list?.volumes ?? {}).map(([volume, { snapshots }]) => {
      const times = replicasOf(snapshots).map(({ at }) => at);
      const all = [...this.#options.sender.progress(volume)];
      const sent = all.map(([host, { upTo, problem, bytes, receiver }]) => [host, { upTo, problem, bytes, receiver }]);
      return [volume, { sent: Object.fromEntries(sent), upTo: times.length === 0 ? null : Math.min(...times) }];
    });
    return Object.fromEntries(entries);
  }

  /** Returns the number of open claims. */
  async #promote(state: AppsState | null): Promise<number> {
    const { keeper, receiver, hostId } = this.#options;
    const [due, refused] = [duePromotions(state, hostId), new Map()];
    for (const { volume, ...request } of due) {
      try {
        await keeper.promote(volume, { ...request, snapshot: await receiver.complete(volume, request.snapshot) });
        await this.#moveLog(volume);
        if (!identityAt(state, volume)?.moving) this.#inspections.catchUp(volume, request.snapshot);
      } catch (error) {
        if (!isBusy(error)) refused.set(volume, { generation: request.generation, text: errorText(error) });
      }
    }
    this.#refused = refused;
    return due.length;
  }

  /** Spares a database the restart for its log after a failover or a move. The keeper reports a failure. */
  async #moveLog(volume: string): Promise<void> {
    const { keeper, state } = this.#options;
    const [app, { basis, moving } = {}] = [state()?.apps[appOf(volume)], identityAt(state(), volume)];
    const name = volume.slice(volume.indexOf('/') + 1);
    if (app === undefined || !storageOf(app, name)?.log || !(basis || moving)) return;
    // A failover waits for this pass. After a move, the database may have been faster.
    await keeper.moveLog(volume, { containers: containersOf(app, [name]).containers }).catch(() => {});
  }

  async #save(state: AppsState | null): Promise<void> {
    const { keeper, hostId } = this.#options;
    const saved = new Map<string, NonNullable<StoredFacts['saved']>>();
    for (const due of groupBy(dueSnapshots(state, hostId), ({ volume }) => appOf(volume)).values()) {
      const [volumes, { label = '', release = '' } = {}] = [due.map(({ volume }) => volume), due[0]];
      const take = async (set: readonly string[]): Promise<void> => {
        try {
          const taken = await keeper.snapshot(set, { reason: 'release', label, release });
          for (const [index, { id }] of taken.entries()) saved.set(set[index] as string, { label, snapshot: id });
        } catch (error) {
          // One volume must not cost the others their snapshots.
          if (set.length > 1) for (const volume of set) await take([volume]);
          else if (error instanceof KeeperError && error.code === 'missing')
            saved.set(set[0] as string, { label, is_unused: true });
          else saved.set(set[0] as string, { label, failure: errorText(error) });
        }
      };
      for (const [volume, known] of this.#saved)
        if (volumes.includes(volume) && known.label === label) saved.set(volume, known);
      const open = volumes.filter((volume) => !saved.has(volume));
      // One request gives snapshots of one moment. A volume has no folder before its first use.
      const hasFolder = (volume: string): string => `${this.list?.volumes[volume]?.live != null}`;
      for (const set of groupBy(open, hasFolder).values()) await take(set);
    }
    this.#saved = saved;
  }

  async #tend(state: AppsState | null, volume: string, kept: KeptVolume, all: KeeperList['volumes']): Promise<void> {
    const { keeper, hostId } = this.#options;
    const ofApp = ofSameApp(all, volume);
    const left = [...leftSpares(state, hostId, ofApp), ...missedCopies(state, hostId, ofApp)];
    for (const each of left) if (each.volume === volume) await keeper.markDiverged(volume, each.snapshot, each.fork);
    // The next list has the marks of all volumes of the app.
    if (left.length > 0) return;
    const { retire, diverged = [], release, discard } = cleanupOf(state, hostId, volume, kept);
    for (const { snapshot, fork } of diverged) await keeper.markDiverged(volume, snapshot, fork);
    for (const owner of release) await keeper.release(volume, owner);
    for (const snapshot of discard) await keeper.discard(volume, snapshot);
    const own = ownIdentities(state, hostId).find((each) => `${each.app.name}/${each.volume}` === volume);
    const storage = own && storageOf(own.app, own.volume);
    if (storage && kept.limitBytes !== (storage.limitBytes ?? null))
      await keeper.limit(volume, storage.limitBytes ?? null);
    if (storage?.log && own && awaitsLog(own, kept)) await keeper.keepLog(volume);
    if (retire) await keeper.retire(volume, retire);
  }

  #factsOf({ pool, volumes }: KeeperList, inspected: ReadonlyMap<string, string>): KeeperFacts {
    const { sender, state, isBooting, isConfirmed } = this.#options;
    const inquiry = { ...this.#inquiry(state(), { volumes }), isBooting: isBooting(), isConfirmed: isConfirmed() };
    const entries = Object.entries(volumes).map(([volume, kept]) => {
      const [{ live, snapshots }, behind] = [kept, sender.behind(volume)];
      const facts: StoredFacts = {
        obstacle: live?.obstacle ?? undefined,
        snapshots: snapshots.flatMap(({ id, removedAtMs }) => (removedAtMs === undefined ? id : [])).join(' '),
        ...copyFacts(snapshots),
        damaged: liveDamageOf(kept) && true,
        inspected: inspected.get(volume),
        behind: behind.length === 0 ? undefined : Object.fromEntries(behind.map((host) => [host, true])),
        verdicts: verdictsOn(state(), volume, inquiry),
        history: historyOf(kept),
        removed: lastRemovalOf(snapshots),
        saved: this.#saved.get(volume),
        sent: sender.sent(volume),
        refused: this.#refused.get(volume),
      };
      return [volume, facts];
    });
    // The keeper lists no volume without a folder.
    const unlisted = [...this.#saved].map(([volume, saved]) => [volume, { snapshots: '', saved }]);
    const orders = this.#orders.reports(state(), { volumes });
    return {
      obstacle: pool.obstacle ?? undefined,
      unmounted: pool.unmounted !== undefined || undefined,
      volumes: Object.fromEntries([...unlisted, ...entries]),
      // Only a leader of the preceding release reads it.
      verifies: true,
      orders,
    };
  }
}

/** A container that is still ending has the volume. */
function isBusy(error: unknown): boolean {
  return error instanceof KeeperError && error.code === 'busy';
}
