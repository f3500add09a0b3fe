// The same operations on the sample server, by Stellwerk and by a script around another proxy.
import type { ChildProcess } from 'node:child_process';
import type { InstanceView } from '../../src/apps/model/api.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import type { Host } from '../../test/support/cluster/host.ts';
import { endProgram } from '../../test/support/cluster/machine.ts';
import { succeed } from '../../test/support/running.ts';
import { sampleServer } from '../../test/support/sample.ts';
import { until } from '../../test/support/until.ts';
import { peerUrl, type StartProxy } from './proxies.ts';

/** Three instances behind a proxy on each host. `turn` selects one of the instances. */
export interface Service {
  readonly url: string;
  deploy(version: string): Promise<void>;
  /** Empties the host of an instance, then makes the host available again. */
  drain(turn: number): Promise<void>;
  /** Resolves when the instance has been started again. */
  kill(turn: number): Promise<void>;
  stop(): Promise<void>;
}

export const appUrl = 'http://shop.apps.test/';
/** The default of 10 s would only add time in which nothing changes. */
const watch = '1s';

export function manifestOf(instances: number): string {
  return `instances: ${instances}\nmemory: 64Mi\ntls: "off"\nupdate: { watch: ${watch} }\n`;
}

export async function readyInstance(cluster: DeployCluster, turn: number): Promise<InstanceView> {
  return until(
    async () => {
      const ready = (await cluster.app('shop')).processes[0]?.instances.filter(({ state }) => state === 'ready');
      return ready?.[turn % ready.length];
    },
    { what: 'a ready instance', retryErrors: true, intervalMs: 100 },
  );
}

export async function startApp(cluster: DeployCluster, instances = 3): Promise<Service> {
  async function deploy(version: string): Promise<void> {
    const cwd = cluster.sample('shop', { version, manifest: manifestOf(instances) });
    await succeed(cluster.run(['deploy'], { cwd }));
  }
  await deploy('v0');
  return {
    url: appUrl,
    deploy,
    async drain(turn) {
      const { host } = await readyInstance(cluster, turn);
      for (const command of ['drain', 'undrain']) await succeed(cluster.run(['hosts', command, host]));
    },
    async kill(turn) {
      const { host, container } = await readyInstance(cluster, turn);
      const pid = await until(() => cluster.host(host).pidOf(container), {
        what: container,
        retryErrors: true,
        intervalMs: 100,
      });
      process.kill(pid, 'SIGKILL');
      await until(async () => (await cluster.host(host).pidOf(container)) !== pid, {
        what: `the restart of ${container}`,
        retryErrors: true,
        intervalMs: 100,
      });
    },
    // It ends with the cluster.
    async stop() {},
  };
}

export interface Backend {
  readonly host: Host;
  readonly port: number;
  readonly target: string;
  readonly child: ChildProcess;
}

let nextPort = 9000;

export async function startBackend(host: Host, words: readonly string[], port = nextPort++): Promise<Backend> {
  const child = host.spawn('backend', ['env', `PORT=${port}`, ...words]);
  await until(() => host.http(`http://backend:${port}/`), {
    what: 'the sample server',
    retryErrors: true,
    intervalMs: 10,
  });
  return { host, port, target: `${host.ip}:${port}`, child };
}

/** Like Stellwerk, it stops a program only after all proxies have finished their requests to it. */
export async function startPeer({ hosts }: DeployCluster, startProxy: StartProxy): Promise<Service> {
  const wordsOf = (version: string): readonly string[] => [`VERSION=${version}`, sampleServer()];
  let backends: readonly Backend[] = await Promise.all(hosts.map((host) => startBackend(host, wordsOf('v0'))));
  const targets = (): readonly string[] => backends.map(({ target }) => target);
  const proxies = await Promise.all(hosts.map((host) => startProxy(host, targets())));
  async function replace(next: readonly Backend[]): Promise<void> {
    const leaving = backends.filter((each) => !next.includes(each));
    backends = next;
    await Promise.all(proxies.map((proxy) => proxy.switchTo(targets())));
    await Promise.all(leaving.map(({ child }) => endProgram(child, 'SIGTERM')));
  }
  return {
    url: peerUrl,
    async deploy(version) {
      await replace(await Promise.all(hosts.map((host) => startBackend(host, wordsOf(version)))));
    },
    async drain(turn) {
      const { host } = backends[turn % backends.length]!;
      const other = hosts[host.number % hosts.length]!;
      await replace(
        await Promise.all(backends.map((each) => (each.host === host ? startBackend(other, wordsOf('v0')) : each))),
      );
    },
    async kill(turn) {
      const index = turn % backends.length;
      const { host, port, child } = backends[index]!;
      await endProgram(child, 'SIGKILL');
      backends = backends.with(index, await startBackend(host, wordsOf('v0'), port));
    },
    async stop() {
      await Promise.all([
        ...proxies.map((proxy) => proxy.stop()),
        ...backends.map(({ child }) => endProgram(child, 'SIGKILL')),
      ]);
    },
  };
}
