import { afterAll, beforeAll, expect } from 'vitest';
import type { NetworkKind } from '../../../src/cluster/network-timing.ts';
import { DeployCluster, type StartOptions } from '../../support/cluster/deploy-cluster.ts';
import type { SampleOptions } from '../../support/sample.ts';
import { isThorough } from '../../support/thorough.ts';

export const url = 'http://shop.apps.test/';
export const patiently = { timeout: 90_000, interval: 400 };
/** For a probe that runs a command. */
export const rarely = { ...patiently, interval: 1_500 };
export const manifestOf = (update = 'watch: 0s', more = '') =>
  `instances: 3\nmemory: 32Mi\ncheck: /health\ntls: off\nupdate: { ${update} }\n${more}`;

interface ShopOptions extends StartOptions {
  /** Default: 3. */
  readonly hosts?: number;
  /** Of the first release. */
  readonly first?: SampleOptions;
  /** Only for a test about timing. */
  readonly timing?: NetworkKind;
}

/** Hosts with the sample as the app shop, for the tests of the current suite. */
export function deployedShop({ hosts = 3, first = {}, timing, ...options }: ShopOptions = {}) {
  let cluster: DeployCluster;
  const shop = {
    get cluster() {
      return cluster;
    },
    start(sample: SampleOptions, app = 'shop') {
      const manifest = `cluster: [${cluster.hosts.map(({ addr }) => addr).join(', ')}]\n${sample.manifest ?? manifestOf()}`;
      const cwd = cluster.sample(app, { ...sample, manifest });
      return cluster.run(['deploy'], { cwd, to: [] });
    },
    async deploy(sample: SampleOptions, code = 0, app = 'shop') {
      const ended = await shop.start(sample, app);
      expect(ended.code, ended.output).toBe(code);
      return ended.output;
    },
    async instances(process = 'web') {
      const { processes } = await cluster.app('shop');
      return (
        processes.find(({ name }) => name === process)?.instances.filter(({ state }) => state !== 'draining') ?? []
      );
    },
    states: async () => (await shop.instances()).map(({ state }) => state),
    ready: (count = 3) => expect.poll(shop.states, patiently).toEqual(Array(count).fill('ready')),
    /** Until then, the kept connections of the router can lead to instances of an earlier release. */
    async drained() {
      const states = async () =>
        (await cluster.app('shop')).processes.flatMap(({ instances }) => instances.map(({ state }) => state));
      await expect.poll(async () => [...new Set(await states())], patiently).toEqual(['ready']);
    },
    /** After a pause, a POST uses no kept connection, which might still lead to an old instance. */
    async version(host = cluster.entry) {
      return (await host.http(url, { method: 'POST' })).body;
    },
    /** Expects that no request fails meanwhile. */
    async underLoad(work: () => Promise<unknown>) {
      const load = cluster.load(url, isThorough ? 90 : 45);
      await work().finally(() => load.stop());
      expect(load.report.failures).toEqual([]);
      expect(load.report.sent).toBeGreaterThan(0);
      return load.report;
    },
  };
  beforeAll(async () => {
    cluster = new DeployCluster(hosts);
    if (timing !== undefined) cluster.timing = timing;
    await cluster.start(options);
    await shop.deploy(first);
  }, 240_000);
  afterAll(() => cluster?.stop());
  return shop;
}
