// Inserts one number after the other, and remembers those that the database has acknowledged.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DeployCluster } from '../../../support/cluster/deploy-cluster.ts';
import { type Database, query } from './databases.ts';

export interface Acknowledged {
  readonly id: number;
  readonly sentAtMs: number;
  readonly atMs: number;
}

export class Writer {
  readonly database: Database;
  /** Oldest first, without those that `takeLost` has returned. */
  writes: Acknowledged[] = [];
  readonly #cluster: DeployCluster;
  readonly #loop: Promise<void>;
  #isStopped = false;

  constructor(cluster: DeployCluster, database: Database, pauseMs: number) {
    this.#cluster = cluster;
    this.database = database;
    this.#loop = this.#write(pauseMs);
  }

  async #write(pauseMs: number): Promise<void> {
    for (let id = 1; !this.#isStopped; id++, await sleep(pauseMs)) {
      const sentAtMs = Date.now();
      if (await query(this.#cluster.entry, this.database, id).catch(() => null))
        this.writes.push({ id, sentAtMs, atMs: Date.now() });
    }
  }

  /** Waits for the acknowledgement of a write that is sent from now on. */
  next(): Promise<Acknowledged> {
    const nowMs = Date.now();
    return this.#cluster.until(`a write to ${this.database.engine}`, () =>
      this.writes.find(({ sentAtMs }) => sentAtMs >= nowMs),
    );
  }

  /** The acknowledged writes that the database lacks. Each is returned once. */
  async takeLost(): Promise<readonly Acknowledged[]> {
    await this.next();
    const expected = [...this.writes];
    const rows = await this.#cluster.untilPasses('the rows', () => query(this.#cluster.entry, this.database, 'all'));
    const present = new Set(rows.map(Number));
    const lost = new Set(expected.filter(({ id }) => !present.has(id)));
    this.writes = this.writes.filter((write) => !lost.has(write));
    return [...lost];
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#loop;
  }
}
