import { setTimeout as sleep } from 'node:timers/promises';
import { type Site, timeUntil } from '../../test/support/cluster/sites/site.ts';
import { filter } from '../../test/support/cluster/sites/wide-network.ts';
import { itself, Peers } from '../peers.ts';
import { need } from '../programs.ts';
import { type BenchRow, benchRow } from '../row.ts';
import { ask, bench, onTwoSites, roundTripS, serfMembers, startSerf } from './two-sites.ts';

/** Long enough for the pauses between attempts to reach their maximum. */
const cutMs = 100_000;

async function etcdWrites(site: Site): Promise<boolean> {
  const put = ['curl', '-s', '-m', '4', '-d', '{"key":"YQ==","value":"YQ=="}', 'http://127.0.0.1:2379/v3/kv/put'];
  return (await ask(site, ...put).catch(() => '')).includes('revision');
}

/** One member in fra, two in ams. */
async function startEtcd(fra: Site, ams: Site): Promise<void> {
  const members = [fra.host(1), ams.host(1), ams.host(2)].map((host) => ({
    host,
    name: host.name,
    url: `http://${host.ip}:2380`,
  }));
  const all = members.map(({ name, url }) => `${name}=${url}`).join(',');
  for (const { host, name, url } of members) {
    host.spawn('etcd', [
      ...[need('etcd'), '--name', name, '--data-dir', host.path('etcd'), '--initial-cluster', all],
      ...['--listen-peer-urls', url, '--initial-advertise-peer-urls', url],
      ...['--heartbeat-interval', '600', '--election-timeout', '6000'],
    ]);
  }
  await timeUntil(() => etcdWrites(fra));
}

/** The times of the site's rounds while the link is cut. */
async function roundTimes(site: Site): Promise<readonly number[]> {
  const [times, leader] = [new Set<number>(), await site.leader()];
  for (const endMs = performance.now() + cutMs; performance.now() < endMs; await sleep(1_000))
    times.add(((await leader.api.get('/v1/scheduler_input')).value as { now: number }).now);
  if ([...times].some((atMs) => typeof atMs !== 'number')) throw new Error('the leader has changed');
  return [...times];
}

async function refusedShare(site: Site): Promise<number> {
  const results: boolean[] = [];
  for (const endMs = performance.now() + cutMs - 5_000; performance.now() < endMs; await sleep(1_000))
    results.push(await etcdWrites(site));
  return (100 * results.filter((wrote) => !wrote).length) / results.length;
}

export function cutRows(): Promise<readonly BenchRow[]> {
  return onTwoSites(3, async (fra, ams) => {
    const peers = new Peers();
    await Promise.all([
      peers.attempt('serf', () => startSerf(fra, ams)),
      peers.attempt('etcd', () => startEtcd(fra, ams)),
    ]);
    filter(fra, 'oifname wan drop\niifname wan drop');
    const [silentMs, times] = await Promise.all([
      timeUntil(async () => (await fra.sees(ams))?.state === 'silent'),
      roundTimes(fra),
      peers.measure('serf', () => timeUntil(async () => (await serfMembers(fra, 'failed')) > 0, 300_000)),
      peers.measure('etcd', () => refusedShare(fra)),
    ]);
    filter(fra);
    const backMs = await timeUntil(async () => (await fra.sees(ams))?.state === 'reachable');
    const pauses = times.slice(1).map((atMs, index) => atMs - (times[index] ?? 0));
    const missed = (100 * pauses.filter((ms) => ms > 6_000).length) / pauses.length;
    return [
      peers.row(
        { bench, figure: 'a cut site is shown', value: silentMs / 1000, unit: 's' },
        'serf',
        (ms) => ms / 1000,
        { maxValue: 20, maxRatio: 1 },
      ),
      peers.row(
        { bench, figure: `rounds missed during the cut, of ${pauses.length}`, value: missed, unit: '%' },
        'etcd',
        itself,
        { maxValue: 0 },
        'etcd, writes refused',
      ),
      benchRow(
        { bench, figure: 'the link works after the cut', value: backMs / 1000, unit: 's' },
        { maxValue: 45 + 3 * roundTripS },
      ),
    ];
  });
}
