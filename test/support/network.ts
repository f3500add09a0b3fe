import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/** Lets commands send their tokens to the hosts of these networks. */
export const clearTextEnv = { STELLWERK_CLEAR_TEXT_HOSTS: '198.19.0.0/16,fd19::/16' } as const;

export interface NetworkOptions {
  /** Limits each link. */
  readonly mbit?: number | undefined;
  /** The first three numbers of the addresses. Other tests may use them too, so this process cannot reach the hosts. */
  readonly fixedPrefix?: string;
  /** Gives the hosts of that network a second interface, eth1, instead of creating hosts. */
  readonly beside?: Network;
  /** Makes host 0 the default gateway of the others. Otherwise no host has a route out of the network. */
  readonly hasGateway?: boolean;
  /** The hosts get IPv6 addresses instead. Only `putBehindNat` and `deafen` need IPv4. */
  readonly isIpv6?: boolean;
}

const slots = 256;

/**
 * Hosts in network namespaces on one bridge. Hosts are numbered from 1, and host 0 is a client or a gateway. Names and
 * addresses are unique on the machine, so networks of several processes can exist side by side.
 */
export class Network {
  readonly #slot = reserveSlot();
  /** Of the namespace with the bridge, and of the link that leads there from this process. */
  readonly #name = nameOf(this.#slot);
  /** The first three numbers of each address. */
  readonly prefix: string;
  readonly #hosts: readonly number[];
  readonly #beside: Network | undefined;
  readonly #device: string;
  readonly #isIpv6: boolean;
  readonly #nats: string[] = [];

  constructor(hosts: number, options: NetworkOptions = {}) {
    this.#hosts = Array.from({ length: hosts + 1 }, (_, host) => host);
    // From the range for benchmarks (RFC 2544).
    this.prefix = options.fixedPrefix ?? `198.19.${this.#slot}`;
    this.#beside = options.beside;
    this.#isIpv6 = options.isIpv6 ?? false;
    this.#device = options.beside === undefined ? 'eth0' : 'eth1';
    try {
      this.#create(options);
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  #create({ mbit, fixedPrefix, beside, hasGateway }: NetworkOptions): void {
    const device = this.#device;
    const suffix = this.#isIpv6 ? '/64 nodad' : '/24';
    if (beside === undefined) ip(null, ...this.#hosts.map((host) => `netns add ${this.namespaceOf(host)}`));
    ip(
      this.#name,
      'link add lan up type bridge',
      ...this.#hosts.flatMap((host) => [
        `link add host${host} type veth peer name ${device} netns ${this.namespaceOf(host)}`,
        `link set host${host} master lan up`,
      ]),
    );
    for (const host of this.#hosts) {
      this.ip(
        host,
        `address add ${this.ipOf(host)}${suffix} dev ${device}`,
        `link set ${device} up`,
        'link set lo up',
        // The default of Debian's kernel, whatever this one has.
        ...(this.#isIpv6 ? [] : [`route change ${this.prefix}.0/24 dev ${device} congctl cubic`]),
        ...(hasGateway && host > 0 ? [`route add default via ${this.ipOf(0)}`] : []),
      );
      if (mbit !== undefined) this.limit(host, mbit);
    }
    if (fixedPrefix !== undefined) return;
    ip(
      null,
      `link add ${this.#name} type veth peer name outside netns ${this.#name}`,
      `address add ${this.ipOf(154)}${suffix} dev ${this.#name}`,
      `link set ${this.#name} up`,
    );
    ip(this.#name, 'link set outside master lan up');
  }

  namespaceOf(host: number): string {
    return this.#beside?.namespaceOf(host) ?? `${this.#name}-${host}`;
  }

  /** All addresses have the same length, so none is the beginning of another. */
  ipOf(host: number): string {
    return this.#isIpv6 ? `fd19:${this.#slot + 1}::${host + 100}` : `${this.prefix}.${host + 100}`;
  }

  /**
   * Gives the host's address to a router with a 1:1 NAT and no hairpin, and returns the private address of the host. It
   * is the same for all hosts. Needs nft(8).
   */
  putBehindNat(host: number): string {
    const [nat, outside, inside] = [`${this.namespaceOf(host)}-nat`, this.ipOf(host), '172.31.0.5'];
    ip(null, `netns add ${nat}`);
    this.#nats.push(nat);
    this.ip(host, `link set eth0 netns ${nat}`);
    ip(nat, `link add inside type veth peer name eth0 netns ${this.namespaceOf(host)}`, 'link set inside up');
    ip(nat, `address add ${outside}/24 dev eth0`, 'link set eth0 up', 'address add 172.31.0.1/24 dev inside');
    this.ip(host, `address add ${inside}/24 dev eth0`, 'link set eth0 up', 'route add default via 172.31.0.1');
    const rules = `table ip nat {
      chain pre { type nat hook prerouting priority dstnat; iifname eth0 dnat to ${inside}; }
      chain post { type nat hook postrouting priority srcnat; oifname eth0 snat to ${outside}; }
      chain own { type filter hook input priority 0; ip daddr ${outside} drop; }
    }`;
    run(['ip', 'netns', 'exec', nat, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward && nft -f -'], rules);
    return inside;
  }

  /** The words that run a program on this host. */
  within(host: number): readonly string[] {
    return ['nsenter', `--net=/run/netns/${this.namespaceOf(host)}`];
  }

  /** Runs a short program on a host and returns its output. */
  run(host: number, words: readonly string[], input = ''): string {
    return run([...this.within(host), ...words], input);
  }

  /** Runs commands of ip(8) on a host. */
  ip(host: number, ...commands: readonly string[]): void {
    ip(this.namespaceOf(host), ...commands);
  }

  /** In both directions. The queue holds one burst and 10 ms. */
  limit(host: number, mbit: number): void {
    const shape = `root tbf rate ${mbit}mbit burst ${Math.max(128, mbit)}k latency 10ms`;
    run(`tc -n ${this.#name} qdisc replace dev host${host} ${shape}`.split(' '));
    run(`tc -n ${this.namespaceOf(host)} qdisc replace dev ${this.#device} ${shape}`.split(' '));
  }

  /** The switch then drops larger frames for the host without an error, as the network of a provider may. */
  setMtu(host: number, mtu: number): void {
    this.ip(host, `link set ${this.#device} mtu ${mtu}`);
    ip(this.#name, `link set host${host} mtu ${mtu}`);
    // Otherwise the others pass their segments on in large bundles, which no link checks.
    for (const each of this.#hosts) this.ip(each, `link set ${this.#device} gso_max_segs 1`);
  }

  /** Packets of a disconnected host are lost without an error, also those of this process. */
  connect(host: number, isConnected: boolean): void {
    ip(this.#name, `link set host${host} ${isConnected ? 'master lan' : 'nomaster'}`);
  }

  /**
   * From now on, a host drops the packets of exactly these others. This process still reaches it. Needs nft(8). Packets
   * that the host forwards to its containers are dropped only with the hook `prerouting`.
   */
  deafen(host: number, others: readonly number[], hook: 'input' | 'prerouting' = 'input'): void {
    const table = `table ip ${this.#name}`;
    const rules = others.map((other) => `ip saddr ${this.ipOf(other)} drop`).join('\n');
    const chain = `chain in { type filter hook ${hook} priority 0\n${rules}\n}`;
    this.run(host, ['nft', '-f', '-'], `add ${table}\ndelete ${table}\n${table} {\n${chain}\n}\n`);
  }

  /** Separates these hosts from the others. Without arguments, it ends the separation. */
  partition(...side: readonly number[]): void {
    const rest = this.#hosts.filter((host) => !side.includes(host));
    for (const host of this.#hosts) this.deafen(host, side.includes(host) ? rest : side);
  }

  /** All bytes that the host has sent, including headers. */
  sentBytes(host: number): number {
    return this.#countersOf(host).rx.bytes;
  }

  receivedBytes(host: number): number {
    return this.#countersOf(host).tx.bytes;
  }

  /** Of the other end of the host's cable. */
  #countersOf(host: number): Record<'rx' | 'tx', { readonly bytes: number }> {
    return JSON.parse(run(['ip', '-n', this.#name, '-j', '-s', 'link', 'show', `host${host}`]))[0].stats64;
  }

  /** The slot is released last, because another process may take it at once. */
  remove(): void {
    const own = this.#beside === undefined ? this.#hosts.map((host) => `netns delete ${this.namespaceOf(host)}`) : [];
    const input = [
      `link delete ${this.#name}`,
      ...own,
      ...this.#nats.map((nat) => `netns delete ${nat}`),
      `netns delete ${this.#name}`,
    ].join('\n');
    spawnSync('ip', ['-force', '-batch', '-'], { input });
  }
}

function nameOf(slot: number): string {
  return `sw${slot}`;
}

/** Only one process can create a namespace of a name, so that name reserves the addresses with its number. */
function reserveSlot(): number {
  for (let tried = 0; ; tried++) {
    const slot = (process.pid + tried) % slots;
    try {
      ip(null, `netns add ${nameOf(slot)}`);
      return slot;
    } catch (error) {
      if (tried === slots - 1 || !existsSync(`/run/netns/${nameOf(slot)}`)) throw error;
    }
  }
}

function ip(namespace: string | null, ...commands: readonly string[]): void {
  run(['ip', ...(namespace === null ? [] : ['-n', namespace]), '-batch', '-'], commands.join('\n'));
}

function run([program = '', ...words]: readonly string[], input = ''): string {
  return execFileSync(program, words, { input, encoding: 'utf8', stdio: 'pipe' });
}
