import { join } from 'node:path';
import { expect } from 'vitest';
import type { Installation } from '../../support/cluster/app-host.ts';
import { DeployCluster, type StartOptions } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { type Running, succeed } from '../../support/running.ts';
import { expectVersions } from './mixed-cluster.ts';

export const url = 'http://shop.apps.test/';
export const shopManifest = `tls: off
secrets: [KEY]
processes:
  web: { instances: 3, memory: 32Mi, check: /health, environ: { NEEDS: DB }, update: { watch: 0s, drain: 2s } }
  db: { run: [/bin/server], memory: 32Mi, volumes: { /data: data }, update: { watch: 0s } }
`;

/** Three hosts with the app `shop`, which a released version has set up and deployed. web3 leads at first. */
export class MixedShop {
  readonly cluster = new DeployCluster(3);
  /** The lines that the volume must have. */
  written: string[] = [];
  writtenAtMs = 0;

  async start(released: string, manifest: string, options: StartOptions = {}): Promise<void> {
    // The files of the hosts come from the released version too.
    const file = join(released, 'src/apps/setup/host-files.ts');
    const { writeHostFiles }: Pick<Installation, 'writeHostFiles'> = await import(file);
    for (const host of this.cluster.hosts) await host.installVersion(released);
    for (const number of [1, 2]) this.cluster.host(number).agentOptions = ['--never-leader'];
    await this.cluster.start({ ...options, writeHostFiles });
    this.cluster.sample('shop', { manifest });
    await this.run(released, 1, ['secrets set', 'KEY'], 'sealed by the release');
    await this.run(released, 1, ['deploy']);
    await expectVersions(this.cluster, released, released, released);
    await this.expectServed('v1');
    await this.expectData(released, 1);
  }

  /** Runs the command of a version in the folder of the project. `verb` includes the subcommand. */
  attempt(checkout: string, host: number, [verb = '', ...words]: readonly string[], input = ''): Running {
    const program = [process.execPath, join(checkout, 'bin/stellwerk.js'), ...verb.split(' ')];
    const to = ['--to', this.cluster.host(host).addr];
    return this.cluster.exec([...program, ...to, ...words], { cwd: join(this.cluster.home, 'shop'), input });
  }

  async run(...words: Parameters<MixedShop['attempt']>): Promise<string> {
    return (await succeed(this.attempt(...words))).stdout;
  }

  async expectServed(version: string): Promise<void> {
    for (const host of this.cluster.hosts) {
      // After a pause, a POST uses no kept connection, which might still lead to an old instance.
      expect(await host.http(url, { method: 'POST' })).toMatchObject({ status: 200, body: version });
      expect((await host.http(`${url}environ`, { method: 'POST' })).body).toContain('KEY=sealed by the release\n');
    }
  }

  /** Adds a line to the volume, and expects all earlier lines. */
  async expectData(checkout: string, host: number): Promise<void> {
    this.written.push(`line ${this.written.length}\n`);
    const append = ['exec', 'shop/db', 'sh', '-c', 'cat >> /data/log; cat /data/log'];
    expect(await this.run(checkout, host, append, this.written.at(-1))).toBe(this.written.join(''));
    this.writtenAtMs = Date.now();
  }

  /** Expects that each instance of web on the host reaches db by its name. */
  async expectName(host: Host): Promise<void> {
    const { containers } = await host.tree.status();
    const own = containers.filter(({ name }) => name.startsWith('app@shop/web-'));
    expect(own).not.toEqual([]);
    for (const { pid } of own) {
      const words = ['nsenter', '-t', `${pid}`, '-n', '-m', '-r', '/bin/wget', '-qO-', 'http://db:8080/'];
      expect((await succeed(host.exec(words))).stdout).toBe('v1');
    }
  }

  #settled(): Promise<unknown> {
    return this.cluster.until('the end of the old instances', async () => {
      const { processes } = await this.cluster.app('shop');
      const running = await Promise.all(this.cluster.hosts.map((host) => host.tree.status()));
      // Three web and one db.
      const count = running
        .flatMap(({ containers }) => containers)
        .filter(({ name }) => name.startsWith('app@shop/')).length;
      return count === 4 && processes.every(({ ready, wanted }) => ready === wanted);
    });
  }

  /** Expects that meanwhile no container restarts and no request fails. */
  async undisturbed(work: () => Promise<void>): Promise<void> {
    const containers = () => Promise.all(this.cluster.hosts.map((host) => host.running()));
    await this.#settled();
    const before = await containers();
    const load = this.cluster.load(url, 30);
    try {
      await work();
      const nowMs = Date.now();
      await this.cluster.untilPasses('a new schedule on all hosts', () => this.#expectRendered(nowMs));
    } finally {
      await load.stop();
    }
    expect(await containers()).toEqual(before);
    expect(load.report.sent).toBeGreaterThan(0);
    const { failures, delayed } = load.report;
    expect(failures, `${delayed.length} requests were delayed: ${JSON.stringify(failures)}`).toEqual([]);
  }

  async #expectRendered(afterMs: number): Promise<void> {
    const { schedule, nodes } = await (await this.cluster.leader()).overview();
    expect(schedule?.timestamp).toBeGreaterThan(afterMs);
    expect(nodes.map(({ renderedHash }) => renderedHash)).toEqual(this.cluster.hosts.map(() => schedule?.hash));
  }

  async deployAndRollBack(checkout: string, host: number, version: string): Promise<void> {
    this.cluster.sample('shop', { version });
    await this.run(checkout, host, ['deploy', '--yes']);
    await this.expectServed(version);
    await this.run(checkout, host, ['rollback', 'shop', 'r1', '--yes']);
    await this.expectServed('v1');
    await this.expectData(checkout, host);
  }
}
