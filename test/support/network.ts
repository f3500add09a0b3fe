import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

/** Hosts in network namespaces on one bridge. Host 0 is the uploader. This process reaches all of them. */
export class Network {
  readonly #slot = createBridge();
  readonly #name = `sy${this.#slot}`;
  /** From the range for benchmarks (RFC 2544). */
  readonly #prefix = `198.18.${this.#slot}`;
  readonly #hosts: readonly number[];

  /** Without `mbit`, the links have no limit. */
  constructor(nodes: number, mbit?: number) {
    this.#hosts = Array.from({ length: nodes + 1 }, (_, host) => host);
    try {
      run(`ip addr add ${this.#prefix}.254/24 dev ${this.#name}`, `ip link set ${this.#name} up`);
      for (const host of this.#hosts) {
        const name = this.#nameOf(host);
        run(
          `ip netns add ${name}`,
          `ip link add ${name} type veth peer name eth0 netns ${name}`,
          `ip link set ${name} master ${this.#name} up`,
          `ip -n ${name} addr add ${this.ipOf(host)}/24 dev eth0`,
          `ip -n ${name} link set eth0 up`,
          `ip -n ${name} link set lo up`,
          // The default of Debian's kernel, whatever this one has.
          `ip -n ${name} route change ${this.#prefix}.0/24 dev eth0 congctl cubic`,
        );
        if (mbit !== undefined) this.limit(host, mbit);
      }
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  #nameOf(host: number): string {
    return `${this.#name}-${host}`;
  }

  ipOf(host: number): string {
    return `${this.#prefix}.${host + 100}`;
  }

  /** The words that run a program on this host. */
  within(host: number): readonly string[] {
    return ['nsenter', `--net=/run/netns/${this.#nameOf(host)}`];
  }

  /** In both directions. The queue holds one burst and 10 ms. */
  limit(host: number, mbit: number): void {
    const shape = `root tbf rate ${mbit}mbit burst ${Math.max(128, mbit)}k latency 10ms`;
    run(
      `tc qdisc replace dev ${this.#nameOf(host)} ${shape}`,
      `tc -n ${this.#nameOf(host)} qdisc replace dev eth0 ${shape}`,
    );
  }

  /** Packets of a disconnected host are lost without an error. */
  connect(host: number, isConnected: boolean): void {
    run(`ip link set ${this.#nameOf(host)} ${isConnected ? `master ${this.#name}` : 'nomaster'}`);
  }

  /** All bytes that the host has sent, including headers. */
  sentBytes(host: number): number {
    const [link] = JSON.parse(
      execFileSync('ip', ['-j', '-s', 'link', 'show', this.#nameOf(host)], { encoding: 'utf8' }),
    );
    return link.stats64.rx.bytes;
  }

  remove(): void {
    for (const host of this.#hosts)
      for (const kind of ['link', 'netns']) spawnSync('ip', [kind, 'del', this.#nameOf(host)]);
    spawnSync('ip', ['link', 'del', this.#name]);
  }
}

/** Returns the number of the new bridge. Its name reserves the addresses with this number. */
function createBridge(): number {
  for (let tried = 0; ; tried++) {
    const slot = (process.pid + tried) % 256;
    try {
      run(`ip link add sy${slot} type bridge`);
      return slot;
    } catch (error) {
      if (tried === 255 || !existsSync(`/sys/class/net/sy${slot}`)) throw error;
    }
  }
}

function run(...commands: readonly string[]): void {
  for (const [program = '', ...words] of commands.map((command) => command.split(' ')))
    execFileSync(program, words, { stdio: 'pipe' });
}
