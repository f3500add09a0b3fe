// Whether POSTs at full load through a router and the tunnel use up the source ports of a host.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ensureText } from '../src/apps/setup/files.ts';
import { DeployCluster } from '../test/support/cluster/deploy-cluster.ts';
import { succeed } from '../test/support/running.ts';
import { need } from './programs.ts';
import { type BenchRow, benchRow } from './row.ts';
import { postScript, totalsOf } from './wrk.ts';

const seconds = 300;
const manifest = 'instances: 1\nmemory: 128Mi\nport: 8080\nupdate: { watch: 0s }\n';

export async function measureLoad(): Promise<readonly BenchRow[]> {
  const cluster = new DeployCluster(2);
  try {
    await cluster.start({ tunnel: true });
    await succeed(cluster.run(['deploy'], { cwd: cluster.sample('shop', { manifest, quiet: true }) }));
    const holder = (await cluster.app('shop')).processes[0]?.instances[0]?.host;
    const router = cluster.hosts.find(({ name }) => name !== holder) ?? cluster.entry;
    const script = join(cluster.dir, 'post.lua');
    ensureText(script, postScript);
    const words = ['-t1', '-c50', `-d${seconds}s`, '-s', script, '-H', 'Host: shop.apps.test', `http://${router.ip}/`];
    const wrk = succeed(cluster.exec([need('wrk'), ...words]));
    let tracked = 0;
    // A closed connection keeps its entry, and so its port, for two minutes.
    while (!(await Promise.race([wrk, sleep(5_000)]))) {
      const count = cluster.exec(['cat', '/proc/sys/net/netfilter/nf_conntrack_count'], { on: router.number });
      tracked = Math.max(tracked, Number((await succeed(count)).stdout));
    }
    const { requests, failed } = totalsOf((await wrk).stdout);
    const own = (figure: string, value: number, unit: string) => ({ bench: 'tunnel', figure, value, unit });
    return [
      benchRow(own(`failed in ${seconds} s of POSTs, of ${requests}`, failed, 'requests'), { maxValue: 0 }),
      benchRow(own('most tracked connections on the host of the router', tracked, 'connections')),
    ];
  } finally {
    await cluster.stop();
  }
}
