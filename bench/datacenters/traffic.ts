import { setTimeout as sleep } from 'node:timers/promises';
import { countedBytes, filter } from '../../test/support/cluster/sites/wide-network.ts';
import { itself, Peers } from '../peers.ts';
import { type BenchRow, benchRow } from '../row.ts';
import { bench, onTwoSites, startSerf } from './two-sites.ts';

const seconds = 60;

/** Bytes a second in the busier direction. */
function atRest(nodes: number): Promise<{ readonly own: number; readonly peers: Peers }> {
  return onTwoSites(nodes, async (fra, ams) => {
    const peers = new Peers();
    await peers.attempt('serf', () => startSerf(fra, ams));
    // The news of the joins must have ended.
    await sleep(15_000);
    const counters = [8383, 7946].flatMap((port) => [
      `oifname wan th sport ${port} counter accept`,
      `oifname wan th dport ${port} counter accept`,
    ]);
    for (const site of [fra, ams]) filter(site, counters.join('\n'));
    await sleep(seconds * 1000);
    const counted = [fra, ams].map((site) => countedBytes(site));
    const rate = (at: number): number =>
      Math.max(...counted.map((bytes) => (bytes[at] ?? 0) + (bytes[at + 1] ?? 0))) / seconds;
    await peers.measure('serf', () => rate(2));
    return { own: rate(0), peers };
  });
}

export async function trafficRows(): Promise<readonly BenchRow[]> {
  const [three, ten] = [await atRest(3), await atRest(10)];
  const figure = (nodes: number, value: number) => ({
    bench,
    figure: `at rest, 40 roles, ${nodes} nodes a site`,
    value,
    unit: 'B/s',
  });
  return [
    three.peers.row(figure(3, three.own), 'serf', itself, { maxValue: 200, maxRatio: 1 }),
    ten.peers.row(figure(10, ten.own), 'serf', itself, { maxRatio: 1 }),
    benchRow({ ...figure(10, ten.own), peer: 'with 3 nodes', peerValue: three.own }, { maxRatio: 1.2 }),
  ];
}
