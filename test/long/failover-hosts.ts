// The ledger on disks that lose their unsynced writes, with writing clients on each host, and what can happen to it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { OperationsView } from '../../src/agent/operations/api.ts';
import type { AppView } from '../../src/apps/model/api.ts';
import type { AppHost } from '../support/cluster/app-host.ts';
import { Disk } from '../support/cluster/disk.ts';
import { Ledger } from '../system/storage/durable-ledger.ts';
import { Client, clientKinds } from './failover-clients.ts';
import type { Fault, Harm, Operation } from './failover-plan.ts';

export interface Roles {
  readonly holder: AppHost;
  readonly receiver: AppHost;
}

/** Far beyond the targets, so that only a database that stays down fails. */
const patience = { limitMs: 120_000, intervalMs: 250 };

/** Identifies a server. */
export const selectStartMs = 'SELECT floor(extract(epoch FROM pg_postmaster_start_time()) * 1000)';

export class FaultyLedger {
  readonly ledger = new Ledger();
  readonly cluster = this.ledger.cluster;
  readonly writers: Client[] = [];
  readonly #disks = new Map<AppHost, Disk>();
  #thaw: (() => void) | null = null;

  async start(upgrades: number): Promise<void> {
    const { ledger, cluster } = this;
    for (const host of cluster.hosts) this.#disks.set(host, new Disk(host, cluster.network));
    await ledger.start({ upgrades, poolBytes: 2 ** 31, prepare: (host) => this.#disks.get(host)?.sync() });
    const insert = () => `INSERT INTO entries VALUES (${ledger.nextId()}) RETURNING id`;
    for (const host of cluster.hosts)
      for (const kind of clientKinds)
        this.writers.push(
          new Client(host, kind, insert, ({ text, atMs }) => ledger.acknowledged.set(Number(text), atMs)),
        );
  }

  async stop(): Promise<void> {
    this.#thaw?.();
    const ended = this.writers.map((writer) => writer.stop());
    try {
      await Promise.all(this.cluster.hosts.map((host) => host.switchOff()));
      await Promise.all(ended);
      for (const disk of this.#disks.values()) await disk.remove();
    } finally {
      await this.ledger.stop();
    }
  }

  othersThan(host: AppHost): readonly AppHost[] {
    return this.cluster.hosts.filter((each) => each !== host);
  }

  /** Waits until each client on these hosts has a new commit. */
  async resumed(hosts: readonly AppHost[] = this.cluster.hosts): Promise<void> {
    const nowMs = Date.now();
    const waiting = () => this.writers.filter((each) => hosts.includes(each.host) && !each.answerAfter(nowMs));
    const tell = async () =>
      [
        ...waiting().map(({ host, kind, lastError }) => `${kind} on ${host.name} waits. Its last error: ${lastError}`),
        await this.ledger.status(hosts[0]),
        this.cluster.logs(),
      ].join('\n');
    await this.cluster.until('a commit of each client', () => waiting().length === 0, { ...patience, tell });
  }

  /** Waits until all hosts agree that the commits are protected, and all clients commit. */
  async settled(): Promise<Roles> {
    const { ledger, cluster } = this;
    await cluster.leader();
    const agreed = async () => {
      const roles = await ledger.protected();
      const views = await Promise.all(cluster.hosts.map((host) => ledger.volume(host)));
      const isAgreed = views.every(
        ({ host, moving, durability }) =>
          host === roles.holder.name &&
          moving === null &&
          durability?.state === 'synchronous' &&
          durability.receiver === roles.receiver.name,
      );
      return isAgreed && roles;
    };
    const roles = await cluster.until('the same roles on all hosts', agreed, patience);
    await this.#spreadApp();
    await this.resumed();
    return roles;
  }

  /** The clients need an instance on each host, and the scheduler moves one to a returned host only after a minute. */
  async #spreadApp(): Promise<void> {
    const { cluster } = this;
    const isSpread = async () => {
      const { processes } = await (await cluster.leader()).get<AppView>('/v1/apps/ledger');
      const instances = processes.find(({ name }) => name === 'web')?.instances ?? [];
      const used = instances.filter(({ state }) => state === 'starting' || state === 'ready').map(({ host }) => host);
      if (cluster.hosts.every(({ name }) => used.includes(name))) return true;
      for (const count of [1, cluster.hosts.length]) await cluster.scale('ledger', 'web', count);
      return false;
    };
    // A host that has just returned gets no instance before its first report.
    await cluster.until('an instance on each host', isSpread, { ...patience, intervalMs: 2_000 });
  }

  /** Elects new leaders until the host with this role is one. */
  async makeLeader(role: Fault['victim']): Promise<void> {
    for (;;) {
      const [roles, leader] = [await this.settled(), await this.cluster.leader()];
      if (roles[role] === leader) return;
      // The database may move in place of the leadership, which no command can direct.
      if (role === 'holder') await this.ledger.run(`volumes move ledger/db ${leader.name}`);
      else {
        await leader.kill('agent', 'SIGTERM');
        await this.cluster.leader();
        await leader.start('agent');
      }
    }
  }

  async harm(harm: Harm, victim: AppHost, { holder }: Roles): Promise<void> {
    const others = this.othersThan(victim);
    const drop = (senders: readonly AppHost[], listeners: readonly AppHost[]): void => {
      const numbers = senders.map(({ number }) => number);
      for (const { number } of listeners) this.cluster.network.deafen(number, numbers, 'prerouting');
    };
    switch (harm) {
      case 'off':
        return this.#disks.get(victim)?.cutPower();
      case 'frozen':
        this.#thaw = victim.machine.freeze();
        return;
      case 'cut off':
        drop(others, [victim]);
        return drop([victim], others);
      case 'deaf':
        return drop(others, [victim]);
      case 'mute':
        return drop([victim], others);
      case 'cut off from the holder':
        drop([holder], [victim]);
        return drop([victim], [holder]);
      default:
        return harm satisfies never;
    }
  }

  /** Ends each fault. */
  async mend(): Promise<void> {
    this.#thaw?.();
    this.#thaw = null;
    this.cluster.network.partition();
    for (const host of this.cluster.hosts) if (!host.isOn) await host.switchOn();
  }

  /**
   * Resolves when the operation has begun to work on the holder's data. The result waits for its end, which may also be
   * a failure, and returns what the operation has said.
   */
  async begin(operation: Operation, holder: AppHost): Promise<() => Promise<string>> {
    const { ledger, cluster } = this;
    const at = this.othersThan(holder)[0]!;
    const list = async () => (await at.get<OperationsView>('/v1/operations')).operations;
    const known = new Set((await list()).map(({ id }) => id));
    const own = async () => (await list()).find(({ id }) => !known.has(id));
    const { words, step, conclude } = await this.#orderOf(operation, holder);
    let said: string | null = null;
    const command = ledger
      .run(words, undefined, at)
      .catch(({ message }: Error) => message)
      .then((text) => (said = text));
    const hasBegun = async () =>
      step === null ? (await ledger.volume(at)).moving !== null : (await own())?.steps.includes(step);
    await cluster.until(operation, async () => said !== null || hasBegun(), { ...patience, intervalMs: 100 });
    if (said !== null) throw new Error(`${operation} has ended before the fault: ${said}`);
    return async () => {
      const tell = async () => `${JSON.stringify(await own())}\n${await ledger.status(at)}\n${cluster.logs()}`;
      const hasEnded = async () => (await own())?.exit != null && said !== null;
      await cluster.until(`the end of ${operation}`, hasEnded, { ...patience, limitMs: 240_000, tell });
      await conclude((await own())?.exit === 0);
      return command;
    };
  }

  async #orderOf(operation: Operation, holder: AppHost): Promise<Order> {
    const { ledger } = this;
    switch (operation) {
      case 'db upgrade': {
        ledger.writeManifest(ledger.major + 1);
        const conclude = async () => {
          // An upgrade that is given up may leave the new volume, and one that fails after its switch uses it.
          const listed = await this.cluster.untilPasses('the server', () => ledger.run('db list'));
          if (listed.includes(`PostgreSQL ${ledger.major + 1}`)) ledger.major++;
          ledger.writeManifest(ledger.major);
        };
        return { words: 'db upgrade --yes', step: 'copy', conclude };
      }
      case 'db restore': {
        const atMs = Math.ceil(Date.now() / 1000) * 1000;
        await sleep(atMs + 2_000 - Date.now());
        const conclude = async (isDone: boolean) => {
          // The restored server has started after the last commit that is given up.
          if (isDone)
            this.#giveUp(atMs, Number(await this.cluster.untilPasses('the server', () => ledger.sql(selectStartMs))));
        };
        return { words: `db restore --at ${new Date(atMs).toISOString()} --yes`, step: 'rewind', conclude };
      }
      case 'hosts drain':
        return {
          words: `hosts drain ${holder.name}`,
          step: null,
          conclude: () => ledger.run(`hosts undrain ${holder.name}`),
        };
      default:
        return operation satisfies never;
    }
  }

  #giveUp(fromMs: number, toMs: number): void {
    const { acknowledged } = this.ledger;
    for (const [id, atMs] of acknowledged) if (atMs >= fromMs && atMs <= toMs) acknowledged.delete(id);
  }
}

interface Order {
  readonly words: string;
  /** The step in which the fault comes. Null: the move of the volume. */
  readonly step: string | null;
  readonly conclude: (hasSucceeded: boolean) => unknown;
}
