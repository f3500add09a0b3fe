// Two simulated sites with a link, a client that writes wherever it can, and the invariants.

import type { ActionAnswer } from '../../../src/apps/model/api.ts';
import type { Release } from '../../../src/apps/model/release.ts';
import { type PairReport, targetOf } from '../../../src/apps/model/standby.ts';
import { awaitedIdentity, dueOrders } from '../../../src/apps/storage/replication/plan.ts';
import { isServing } from '../../../src/features/sites/standby/report.ts';
import type { Defects } from '../data-model/cluster.ts';
import { withDb } from '../scheduled.ts';
import { volume } from './host.ts';
import { Site } from './site.ts';

export type Invariant = 'one writer' | 'no lost write' | 'no deleted data' | 'recovery' | 'no false reset';

export class Violation extends Error {
  readonly invariant: Invariant;

  constructor(invariant: Invariant, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}

export type PairDefects = Pick<Defects, 'sources'>;

export const release = (image: string) => withDb(image, { storage: { data: { copies: 0 } } });

export class Pair {
  readonly fra: Site;
  readonly ams: Site;
  /** The sites whose messages are lost. */
  readonly muted = new Set<Site>();
  /** Whether a host misses a schedule, or a transfer takes another second. */
  isLate: () => boolean = () => false;
  /** It may leave two writers, and lose the writes since the last copy. */
  hasTakenOver = false;
  wasReset = false;
  acknowledged = 0;
  readonly log: string[] = [];

  constructor({ sources }: PairDefects = {}, hosts = 3) {
    [this.fra, this.ams] = [new Site('fra', 'ams', hosts), new Site('ams', 'fra', hosts)];
    for (const site of this.sites) site.sources = { ...site.sources, ...sources };
  }

  get sites(): readonly Site[] {
    return [this.fra, this.ams];
  }

  otherOf(site: Site): Site {
    return site === this.fra ? this.ams : this.fra;
  }

  async start(): Promise<this> {
    await this.tick();
    await this.tick(this.fra, { ...this.fra.upload(release('a')), standby: 'ams' });
    await this.settle();
    return this;
  }

  async tick(at?: Site, button?: object): Promise<ActionAnswer | undefined> {
    let answer: ActionAnswer | undefined;
    for (const site of this.sites) {
      const buttons = site === at && button ? [{ role: 'shop', ...button }] : [];
      const answers = await site.tick(buttons, [...site.hosts.keys()].filter(this.isLate));
      if (site === at) answer = answers[0] as ActionAnswer | undefined;
    }
    this.hasTakenOver ||= this.sites.some(({ app }) => app?.standby?.cause === 'takeover');
    const alarmed = this.sites.find(({ app }) => app?.standby?.ahead || app?.standby?.reset);
    if (alarmed && !this.wasReset) throw new Violation('no false reset', alarmed.name);
    this.#write();
    for (const site of this.sites) this.#deliver(site, this.otherOf(site));
    return answer;
  }

  /** Like a command, it repeats the action for as long as the answer asks for that. */
  async insist(at: Site, button: object): Promise<ActionAnswer | undefined> {
    let answer = await this.tick(at, button);
    for (let turn = 0; turn < 20 && answer && 'retry' in answer && answer.retry; turn++)
      answer = await this.tick(at, button);
    return answer;
  }

  async until(what: string, isDone: () => unknown, seconds = 120): Promise<void> {
    for (let passed = 0; !isDone(); passed++) {
      if (passed === seconds)
        throw new Violation('recovery', `no ${what} in ${JSON.stringify(this.sites.map(({ app }) => app?.standby))}`);
      await this.tick();
    }
  }

  /** The site that serves while the other one is its ready standby. */
  active(): Site | undefined {
    return this.sites.find((site) => {
      const [app, other] = [site.app, this.otherOf(site).app?.standby];
      const isCopied =
        app?.standby?.volumes.data?.current && other?.role === 'standby' && !other.handed && other.lacks === undefined;
      const isQuiet = app && !app.standby?.switching && app.updates[0]?.outcome !== 'running' && isServing(app);
      return isCopied && isQuiet && this.writers(site).length === 1 && other.epoch === app.standby?.epoch;
    });
  }

  async settle(): Promise<Site> {
    await this.until('active site', () => this.active());
    await this.tick();
    const lasting = new Set(
      this.sites.flatMap(({ machines }) => [...machines.values()].flatMap((each) => each.lastingWrites())),
    );
    for (let write = 1; write <= this.acknowledged; write++)
      if (!lasting.has(write)) throw new Violation('no deleted data', `the write ${write} would expire`);
    return this.active() as Site;
  }

  async pass(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed++) await this.tick();
  }

  /** Cuts the power of all its hosts, and waits until the other site calls it silent. */
  async lose(site: Site): Promise<void> {
    for (const name of site.hosts.keys()) site.switchOff(name);
    await this.pass(15);
  }

  /** fra claims to serve it as r2, and ams has fetched it. */
  forgeRelease(spec: Release, change: (report: PairReport) => Partial<PairReport> = () => ({})): void {
    this.ams.memory.files.forged = this.ams.upload(spec).release as string;
    const report = this.fra.report.bind(this.fra);
    this.fra.report = () => {
      const real = report();
      const shop = real.apps.shop as PairReport;
      const releases = [{ origin: 'forged', number: 2, by: 'fra', at: 1 }, ...shop.releases];
      return { ...real, apps: { shop: { ...shop, releases, release: 2, previous: 1, ...change(shop) } } };
    };
  }

  writers(...sites: readonly Site[]) {
    return sites.flatMap(({ living }) => living.flatMap(([, machine]) => (machine.isWriting ? machine : [])));
  }

  #write(): void {
    const writers = this.writers(...this.sites);
    if (writers.length > 1 && !this.hasTakenOver)
      throw new Violation('one writer', writers.map(({ id }) => id).join(' and '));
    for (const { folder, id } of writers) {
      if (folder === null) continue;
      if (folder.writes.length < this.acknowledged && !this.hasTakenOver)
        throw new Violation('no lost write', `${id} has ${folder.writes.length} of ${this.acknowledged}`);
      folder.writes = [...folder.writes, ++this.acknowledged];
    }
  }

  #deliver(from: Site, to: Site): void {
    if (!from.hasLeader || !to.hasLeader || this.muted.has(from) || from.parents.length !== 1) return;
    Object.assign(to.memory, { told: from.report(), heardMs: to.nowMs });
    if (this.muted.has(to) || this.isLate()) return;
    to.fetchFrom(from);
    for (const [, holder] of from.living) {
      const order = dueOrders(holder.state, holder.id).find(({ target }) => target === targetOf(to.name));
      const { folder } = holder;
      if (order === undefined || folder?.generation !== order.volumes[0]?.generation || !folder) continue;
      if (order.move?.phase === 'stop' && holder.isWriting) continue;
      const [, receiver] =
        to.living.find(([, { state, id }]) => awaitedIdentity(state, id, volume)?.generation === folder.generation) ??
        [];
      if (receiver === undefined) continue;
      const snapshot = holder.takeSnapshot(from.nowMs);
      receiver.receive(snapshot, from.nowMs);
      holder.sent = order.move && { ...order.move, snapshot: snapshot.id, used: folder.used };
    }
  }
}
