import { expect } from 'vitest';
import { doorTable } from '../../src/apps/host/door-table.ts';
import type { Release, ReleaseProcess } from '../../src/apps/model/release.ts';
import type { AppState } from '../../src/apps/model/state.ts';
import { appView } from '../../src/apps/views/view.ts';
import { inFirstFormat, ModelCluster, type ModelHost, processOf, releaseOf } from '../support/model-cluster.ts';
import { validateAnswer, validateAppsState } from './state-schema.ts';

export const ready = { ready: true, port: 3000 } as const;
export const web = (image: string, more: Partial<ReleaseProcess>) =>
  releaseOf(image, { processes: { web: processOf(image, more) } });
export const withDb = (image: string, more: Partial<Release> = {}, db = 'pg') =>
  releaseOf(image, {
    processes: { web: processOf(image, { instances: 2 }), db: processOf(db, { volumes: ['data'] }) },
    ...more,
  });

/** A model cluster with the app shop. */
export class Shop extends ModelCluster {
  /** What ran after each round, as `PROCESS-rN`. */
  history: string[][] = [];

  get view() {
    const details = { certificates: () => [], httpsPort: 443, volumeBytes: () => null, warnings: [] };
    return appView(this.state, this.state.apps.shop as AppState, details);
  }

  host(name: string | undefined) {
    return this.hosts.get(name ?? '') as ModelHost;
  }

  running(): string[] {
    return [...this.hosts.values()]
      .flatMap(({ isDead, running }) => (isDead ? [] : [...running.keys()]))
      .map((name) => name.replace(/^shop\/|-\d+$/g, ''))
      .sort();
  }

  hostsOf(process: string): string[] {
    return [...this.hosts].flatMap(([name, { isDead, running }]) =>
      [...running.keys()].filter((key) => !isDead && key.startsWith(`shop/${process}-`)).map(() => name),
    );
  }

  remote(process = 'web') {
    return doorTable(this.state, 'elsewhere', new Map(), 0).doors.find(({ name }) => name === process)?.remote;
  }

  /** Makes the schedule one of an earlier version, which lacks these keys. */
  storeInFirstFormat(...unknown: readonly string[]): void {
    this.parents = this.parents.map((parent) => inFirstFormat(parent, unknown));
  }

  override async round(...buttons: readonly object[]) {
    const answers = await super.round(...buttons);
    validateAppsState(this.state);
    answers.forEach(validateAnswer);
    this.history.push(this.running());
    return answers;
  }

  async press(action: string, more: object = {}) {
    return (await this.round({ role: 'shop', action, ...more }))[0];
  }

  /** Runs rounds until the schedule no longer changes. Skips the time that an update only waits. */
  async settle() {
    for (let rounds = 0; ; rounds++) {
      expect(rounds, 'rounds without a stable schedule').toBeLessThan(100);
      const before = JSON.stringify(this.parents);
      await this.round();
      if (JSON.stringify(this.parents) !== before) continue;
      if (this.view.updates[0]?.outcome !== 'running') return this.view.updates[0];
      this.nowMs = Math.max(this.nowMs, this.state.wake ?? 0);
    }
  }

  async deploy(release: Release) {
    this.history = [];
    expect((await this.round(this.upload(release)))[0]).toMatchObject({ release: expect.any(Number) });
    return this.settle();
  }
}

export async function shopWith(release: Release, hosts = 3, memory?: number): Promise<Shop> {
  const shop = new Shop(hosts, memory);
  expect(await shop.deploy(release)).toMatchObject({ outcome: 'done' });
  shop.history = [];
  return shop;
}
