import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { PeerRecord } from '../../../src/cluster/peer-record.ts';
import { Cluster, hostsObstacle } from '../../support/cluster/cluster.ts';
import { agentPort } from '../../support/cluster/host.ts';
import { Network } from '../../support/network.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const count = 10;
const numbers = Array.from({ length: count }, (_, index) => index + 1);
const low = numbers.filter((number) => number <= 5);
const high = numbers.filter((number) => number > 5);

const reason = hostsObstacle('nft');

describe.skipIf(skipped(reason === null, 'ten agents in network namespaces', reason ?? ''))(
  'ten agents in network namespaces on two bridges',
  () => {
    let cluster: Cluster;
    let second: Network;
    beforeAll(async () => {
      cluster = new Cluster(count);
      // These tests are about the detection of failures, and wait for several turns of probes.
      cluster.timing = 'lan';
      second = new Network(count, { beside: cluster.network });
      await Promise.all(
        cluster.hosts.map(async (host) => {
          host.writeFiles();
          host.agentOptions = ['--interval', '10000', '--no-process-metrics'];
          await host.boot();
          await host.start('agent');
        }),
      );
    });
    afterAll(async () => {
      second?.remove();
      await cluster?.stop();
    });

    const secondAddr = (number: number): string => `${second.ipOf(number)}:${agentPort}`;
    const peersOf = async (viewer: number) =>
      (await cluster.host(viewer).get<{ peers: PeerRecord[] }>('/all_peers')).peers;
    const seenBy = async (viewer: number, number: number) =>
      (await peersOf(viewer)).find(({ id }) => id === cluster.host(number).id);
    const inBoth = (change: (network: Network) => void): void => [cluster.network, second].forEach(change);

    /** Waits until all `viewers` see all nodes of `seen` in this state. */
    async function until(
      what: string,
      viewers: readonly number[],
      seen: readonly number[],
      is: (peer: PeerRecord) => boolean,
    ) {
      const wrongOf = async (viewer: number): Promise<readonly string[]> => {
        const right = (await peersOf(viewer)).filter(is).map(({ id }) => id);
        const others = seen.filter((number) => number !== viewer);
        return others
          .filter((number) => !right.includes(cluster.host(number).id))
          .map((number) => `${viewer} of ${number}`);
      };
      const check = async () => expect((await Promise.all(viewers.map(wrongOf))).flat().join()).toBe('');
      const startedMs = performance.now();
      await cluster.untilPasses(what, check, { intervalMs: 500 });
      process.stdout.write(`${what}: ${((performance.now() - startedMs) / 1_000).toFixed(1)} s\n`);
    }
    const alive = (peer: PeerRecord): boolean => peer.liveness === 'alive';
    const dead = (peer: PeerRecord): boolean => peer.liveness === 'dead';

    const step = story();

    step('discover each other from one address and learn all addresses', async () => {
      await until('all know all', numbers, numbers, alive);
      expect(await seenBy(3, 5)).toMatchObject({ hostname: 'n5' });
      expect((await seenBy(3, 5))?.addresses.toSorted()).toEqual([cluster.host(5).addr, secondAddr(5)].sort());
    });

    step('split by nftables, answer for their half and declare the other dead; then rejoin', async () => {
      inBoth((network) => network.partition(...low));
      await Promise.all([
        until('the lower half sees the upper dead', low, high, dead),
        until('the upper half sees the lower dead', high, low, dead),
      ]);
      await until('each half is whole', low, low, alive);
      await until('each half is whole', high, high, alive);
      inBoth((network) => network.partition());
      await until('healed', numbers, numbers, alive);
    });

    step('do not declare a node dead that only one of them cannot reach', async () => {
      inBoth((network) => network.deafen(2, [7]));
      const first = (await seenBy(2, 7))?.probes_sent ?? 0;
      const untilProbed = (times: number) =>
        until(`2 has sent probe ${times} to 7`, [2], [7], (peer) => peer.probes_sent >= first + times);
      // Packets that arrived before the rule may still wait in the socket of a busy agent.
      await untilProbed(1);
      const before = await seenBy(2, 7);
      await untilProbed(3);
      expect((await seenBy(2, 7))?.last_report_direct).toBeLessThanOrEqual((before?.last_report_direct ?? 0) + 1_000);
      expect((await seenBy(2, 7))?.liveness).not.toBe('dead');
      expect((await seenBy(3, 7))?.liveness).not.toBe('dead');
      inBoth((network) => network.deafen(2, []));
    });

    step('reach a node through the second network when its first one fails', async () => {
      cluster.network.ip(4, 'link set eth0 down');
      const others = numbers.filter((number) => number !== 4);
      const second4 = secondAddr(4);
      await until('4 is at its second address', others, [4], (peer) => alive(peer) && peer.primary_addr === second4);
      cluster.network.ip(4, 'link set eth0 up');
    });

    step('all declare a killed node dead, and readmit it after its restart', async () => {
      const others = numbers.filter((number) => number !== 9);
      await cluster.host(9).kill('agent');
      await until('9 is dead', others, [9], dead);
      const before = (await seenBy(1, 9))?.incarnation ?? 0;
      await cluster.host(9).start('agent');
      await until('9 is back', numbers, numbers, alive);
      // The node has refuted a report about its former life.
      expect((await seenBy(1, 9))?.incarnation).toBeGreaterThan(before);
    });
  },
);
