import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, hostsObstacle } from '../cluster.ts';

/** Why this host cannot run several sites; null: it can. */
export function sitesObstacle(): string | null {
  const missing = hostsObstacle('nft', 'nginx', 'vde_plug', 'wirefilter');
  if (missing !== null) return missing;
  const probe = 'ip tuntap add dev probe mode tap && nft add table ip probe && /usr/bin/python3 -V';
  const { status } = spawnSync('unshare', ['--net', '--mount', '--pid', '--fork', '--mount-proc', 'sh', '-c', probe]);
  return status === 0 ? null : 'namespaces, tap devices or nftables cannot be used';
}

/** Host 0 of a site's network is its router. */
function onRouter(site: Cluster, words: readonly string[], input?: string): string {
  return site.network.run(0, words, input);
}

/** Replaces the nftables rules of the site's router. */
export function filter(site: Cluster, forward = '', nat = ''): void {
  const chains = `chain pass { type filter hook forward priority 0\n${forward}\n}
chain out { type nat hook postrouting priority 100\n${nat}\n}`;
  onRouter(site, ['nft', '-f', '-'], `flush ruleset\ntable ip site {\n${chains}\n}\n`);
}

/** Bytes with Ethernet headers that each `counter` of filter() has seen. */
export function countedBytes(site: Cluster): readonly number[] {
  const counters = onRouter(site, ['nft', 'list', 'ruleset']).matchAll(/counter packets (\d+) bytes (\d+)/g);
  return [...counters].map(([, packets, bytes]) => 14 * Number(packets) + Number(bytes));
}

/** A connection between the routers of two sites. vde delays the frames, because many kernels lack netem. */
export class Wire {
  readonly name: string;
  readonly number: number;
  readonly ends: readonly [Cluster, Cluster];
  readonly #plugs: ChildProcess;

  /** `name` is that of the interface in both routers; `number` selects their addresses. */
  constructor(name: string, number: number, ends: readonly [Cluster, Cluster], delayMs: number) {
    [this.name, this.number, this.ends] = [name, number, ends];
    const [near, far] = ends.map((site) => [...site.network.within(0), 'vde_plug', `tap://${name}`]);
    for (const site of ends) onRouter(site, ['ip', 'tuntap', 'add', 'dev', name, 'mode', 'tap']);
    const words = [...(near ?? []), '=', 'wirefilter', '-d', String(delayMs), '=', ...(far ?? [])];
    // dpipe makes its own process group.
    this.#plugs = spawn('dpipe', words, { stdio: 'ignore' });
  }

  async up(): Promise<void> {
    for (const [index, site] of this.ends.entries()) {
      const [own, other] = [index, 1 - index];
      const address = (end: number): string => `10.79.${this.number}.${end + 1}`;
      const mac = (end: number): string => `02:00:00:00:0${this.number}:0${end + 1}`;
      const network = `${this.ends[other]?.network.prefix}.0/24`;
      // Without ARP and IPv6, the wire carries only what the programs send.
      const script = `echo 1 > /proc/sys/net/ipv4/ip_forward
        echo 1 > /proc/sys/net/ipv6/conf/${this.name}/disable_ipv6 || true
        ip link set ${this.name} address ${mac(own)} up
        ip address add ${address(own)}/24 dev ${this.name}
        ip neighbour add ${address(other)} lladdr ${mac(other)} dev ${this.name}
        ip route add ${network} via ${address(other)}`;
      onRouter(site, ['sh', '-ec', script]);
    }
    await sleep(200);
  }

  stop(): void {
    const { pid, exitCode } = this.#plugs;
    if (pid !== undefined && exitCode === null) process.kill(-pid, 'SIGKILL');
  }
}
