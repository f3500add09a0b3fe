import { execFileSync } from 'node:child_process';
import { mkdirSync, rmdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { mountOf } from '../../../src/apps/storage/pool/btrfs.ts';
import { allowDiscards, mountPool } from '../../../src/apps/storage/pool/pool.ts';
import type { Network } from '../network.ts';
import { until } from '../until.ts';
import type { AppHost } from './app-host.ts';

/** The file is sparse. */
const diskBytes = 16 * 2 ** 30;
/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH: neither the data nor the journal is written any more. */
const shutDown = 'open my $dir, "<", $ARGV[0] or die $!; ioctl $dir, 0x8004587D, my $flags = pack "L", 2 or die $!';

/** An ext4 with all files of a host and its pool file. It loses its unsynced writes with the power. */
export class Disk {
  readonly #host: AppHost;
  readonly #network: Network;
  readonly #image: string;

  /** Create it before the host is installed, and call `remove` before the cluster stops. */
  constructor(host: AppHost, network: Network) {
    this.#network = network;
    this.#host = host;
    this.#image = `${host.path()}.img`;
    writeFileSync(this.#image, '');
    truncateSync(this.#image, diskBytes);
    run('mke2fs', '-t', 'ext4', '-q', '-E', 'lazy_itable_init,lazy_journal_init', this.#image);
    this.#mount();
  }

  sync(): void {
    run('sync', '--file-system', this.#host.path());
  }

  /** Switches the host off. Afterwards its files are as its next boot finds them. */
  async cutPower(): Promise<void> {
    const pool = this.#host.path('data/volumes');
    // The limit would stay for the next user of the loop device.
    allowDiscards(mountOf(pool).source, true);
    // No other host may see how the programs react to the failing disk.
    this.#network.connect(this.#host.number, false);
    run('perl', '-e', shutDown, this.#host.path());
    await this.#host.switchOff();
    await this.#unmount();
    this.#mount();
    rmSync(this.#host.path('placer.sock'), { force: true });
    await mountPool(pool);
  }

  async remove(): Promise<void> {
    await this.#host.switchOff();
    this.#host.detachPool();
    await this.#unmount();
  }

  #mount(): void {
    const [root, logs] = [this.#host.path(), `${this.#host.path()}-log`];
    mkdirSync(root);
    run('mount', '-o', 'loop,noinit_itable', this.#image, root);
    // The last lines of the daemons must outlast the fault that they explain.
    for (const folder of [logs, this.#host.path('log')]) mkdirSync(folder, { recursive: true });
    run('mount', '--bind', logs, this.#host.path('log'));
  }

  async #unmount(): Promise<void> {
    run('umount', '--lazy', this.#host.path());
    // This also detaches the copies of the mount in the namespaces of the other hosts.
    rmdirSync(this.#host.path());
    await until(() => run('losetup', '--associated', this.#image) === '', { what: `the release of ${this.#image}` });
  }
}

function run(program: string, ...words: readonly string[]): string {
  return execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' });
}
