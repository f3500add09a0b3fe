// A booted machine with the installed package, whose disk outlasts a power cut.

import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { copyProgram } from '../../long/guides-services.ts';
import { type Booted, boot, type Said } from '../../packages/booted.ts';
import type { MachineNetwork } from '../../packages/network.ts';
import { until } from '../../support/until.ts';

export const volumesFolder = '/var/lib/stellwerk/volumes';
export const domain = 'apps.test';
const timeoutMs = 600_000;

export class SoakHost {
  readonly number: number;
  /** Its first name. */
  readonly label: string;
  readonly ip: string;
  name: string;
  /** Null while it is off. */
  machine: Booted | null = null;
  readonly #folder: string;
  readonly #network: MachineNetwork;

  constructor(number: number, dir: string, network: MachineNetwork) {
    this.number = number;
    this.label = `web${number}`;
    this.name = this.label;
    this.ip = `10.78.0.${number}`;
    this.#folder = join(dir, 'disks', this.label);
    this.#network = network;
  }

  get on(): Booted {
    if (this.machine === null) throw new Error(`${this.name} is off`);
    return this.machine;
  }

  /** The path on this machine to a file of the running host. */
  path(...parts: readonly string[]): string {
    return join(this.on.root, ...parts);
  }

  /** The same for a file outside /var/lib/stellwerk that the host has written. Use it only while the host is off. */
  stored(path: string): string {
    return join(this.#folder, 'root', path);
  }

  /** Where the pool is mounted in the host. Unlike a path through /proc, this one has a real path on this machine. */
  get mountPoint(): string {
    return join(this.#folder, 'data/stellwerk/volumes');
  }

  get poolFile(): string {
    return `${this.mountPoint}.pool/btrfs.img`;
  }

  run(script: string, input = ''): Promise<Said> {
    return this.on.run(script, { input, timeoutMs });
  }

  must(script: string, input = ''): Promise<string> {
    return this.on.must(`set -e\n${script}`, { input, timeoutMs });
  }

  async switchOn(): Promise<void> {
    ensureText(this.stored('etc/hosts'), `127.0.0.1 localhost\n${this.ip} ${this.name}\n`);
    this.machine = await boot({
      hostname: this.name,
      upper: this.stored(''),
      disk: join(this.#folder, 'data'),
      powered: (machine) => this.#network.connect(machine, this.number),
    });
  }

  async cutPower(): Promise<void> {
    const { machine } = this;
    this.machine = null;
    await machine?.stop();
  }

  async shutDown(): Promise<void> {
    const { pid } = this.on;
    await this.run('systemctl poweroff --no-block');
    await until(() => !existsSync(`/proc/${pid}/root/etc`), { what: `the shutdown of ${this.name}`, limitMs: 300_000 });
    await this.cutPower();
  }

  plug(isPlugged: boolean): void {
    this.#network.plug(this.number, isPlugged);
  }

  /** Boots it from a new disk, with a new machine id, and installs the package. */
  async install(packageFile: string): Promise<void> {
    await this.cutPower();
    rmSync(this.#folder, { recursive: true, force: true });
    ensureText(this.stored('etc/machine-id'), `${randomBytes(16).toString('hex')}\n`);
    await this.switchOn();
    copyProgram(this.on, 'keepalived');
    await this.installPackage(packageFile);
  }

  async installPackage(packageFile: string): Promise<void> {
    this.on.copyIn(packageFile, '/tmp/stellwerk.deb');
    await this.must('dpkg --install /tmp/stellwerk.deb; rm /tmp/stellwerk.deb');
  }

  /** Forms a cluster, or joins that of `member`. */
  async setUp(member: SoakHost | null): Promise<void> {
    if (member === null) await this.must(`stellwerk setup --domain ${domain} --acme off`);
    else await this.must(`stellwerk setup --join ${member.ip}`, await member.must('stellwerk invite 2> /dev/null'));
    // The hosts share the disk of this machine, which a growing pool would fill.
    const file = this.path(`${volumesFolder}.pool/settings.json`);
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), mostBytes: 2 * 2 ** 30 }));
  }
}
