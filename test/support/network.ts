import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

export interface NetworkOptions {
  /** Limits each link. */
  readonly mbit?: number | undefined;
  /** The first three numbers of the addresses. Other tests may use them too, so this process cannot reach the hosts. */
  readonly fixedPrefix?: string;
  /** Gives the hosts of that network a second interface, eth1, instead of creating hosts. */
  readonly beside?: Network;
  /** Makes host 0 the default gateway of the others. Otherwise no host has a route out of the network. */
  readonly hasGateway?: boolean;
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

  constructor(hosts: number, options: NetworkOptions = {}) {
    this.#hosts = Array.from({ length: hosts + 1 }, (_, host) => host);
    // From the range for benchmarks (RFC 2544).
    this.prefix = options.fixedPrefix ?? `198.19.${this.#slot}`;
    this.#beside = options.beside;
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
        `address add ${this.ipOf(host)}/24 dev ${device}`,
        `link set ${device} up`,
        'link set lo up',
        // The default of Debian's kernel, whatever this one has.
        `route change ${this.prefix}.0/24 dev ${device} congctl cubic`,
        ...(hasGateway && host > 0 ? [`route add default via ${this.ipOf(0)}`] : []),
      );
      if (mbit !== undefined) this.limit(host, mbit);
    }
    if (fixedPrefix !== undefined) return;
    ip(
      null,
      `link add ${this.#name} type veth peer name outside netns ${this.#name}`,
      `address add ${this.prefix}.254/24 dev ${this.#name}`,
      `link set ${this.#name} up`,
    );
    ip(this.#name, 'link set outside master lan up');
  }

  namespaceOf(host: number): string {
    return this.#beside?.namespaceOf(host) ?? `${this.#name}-${host}`;
  }

  /** All addresses have the same length, so none is the beginning of another. */
  ipOf(host: number): string {
    return `${this.prefix}.${host + 100}`;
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

  /** Packets of a disconnected host are lost without an error, also those of this process. */
  connect(host: number, isConnected: boolean): void {
    ip(this.#name, `link set host${host} ${isConnected ? 'master lan' : 'nomaster'}`);
  }

  /** From now on, a host drops the packets of exactly these others. This process still reaches it. Needs nft(8). */
  deafen(host: number, others: readonly number[]): void {
    const table = `table ip ${this.#name}`;
    const rules = others.map((other) => `ip saddr ${this.ipOf(other)} drop`).join('\n');
    const chain = `chain in { type filter hook input priority 0\n${rules}\n}`;
    this.run(host, ['nft', '-f', '-'], `add ${table}\ndelete ${table}\n${table} {\n${chain}\n}\n`);
  }

  /** Separates these hosts from the others. Without arguments, it ends the separation. */
  partition(...side: readonly number[]): void {
    const rest = this.#hosts.filter((host) => !side.includes(host));
    for (const host of this.#hosts) this.deafen(host, side.includes(host) ? rest : side);
  }

  /** All bytes that the host has sent, including headers. */
  sentBytes(host: number): number {
    const [link] = JSON.parse(run(['ip', '-n', this.#name, '-j', '-s', 'link', 'show', `host${host}`]));
    return link.stats64.rx.bytes;
  }

  /** The slot is released last, because another process may take it at once. */
  remove(): void {
    const own = this.#beside === undefined ? this.#hosts.map((host) => `netns delete ${this.namespaceOf(host)}`) : [];
    const input = [`link delete ${this.#name}`, ...own, `netns delete ${this.#name}`].join('\n');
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
