// A booted machine with the installed package, whose disk outlasts a power cut.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { copyProgram } from '../../long/guides-services.ts';
import { type Booted, type BootOptions, boot, type Said } from '../../packages/booted.ts';
import type { MachineNetwork } from '../../packages/network.ts';
import { until } from '../../support/until.ts';

export const volumesFolder = '/var/lib/stellwerk/volumes';
export const domain = 'apps.test';
const timeoutMs = 600_000;
const execute = promisify(execFile);

export class SoakHost {
  readonly number: number;
  /** Its first name. */
  readonly label: string;
  readonly ip: string;
  name: string;
  /** Null while it is off. */
  machine: Booted | null = null;
  readonly #folder: string;
  readonly #dir: string;
  readonly #network: MachineNetwork;
  readonly #options: Pick<BootOptions, 'patient'>;

  constructor(number: number, dir: string, network: MachineNetwork, options: Pick<BootOptions, 'patient'> = {}) {
    this.number = number;
    this.label = `web${number}`;
    this.name = this.label;
    this.ip = `10.78.0.${number}`;
    this.#folder = join(dir, 'disks', this.label);
    [this.#dir, this.#network, this.#options] = [dir, network, options];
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
      ...this.#options,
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
    if (machine !== null) this.#network.disconnect(this.number);
  }

  /** Returns a folder with the disk as a power cut would leave it now. */
  async saveImage(): Promise<string> {
    const image = mkdtempSync(join(this.#dir, 'disks', 'image-'));
    const copy = (...paths: readonly string[]) => execute('cp', ['-a', '--sparse=always', ...paths]);
    // Running programs replace their files meanwhile.
    const unlessGone = (error: Error): void => {
      if (!error.message.includes('No such file')) throw error;
    };
    await copy(`${this.#folder}/.`, image).catch(unlessGone);
    // Without the pool, this would freeze the file system of the machine that runs the test.
    await this.must(`findmnt --types btrfs --mountpoint ${volumesFolder}; fsfreeze --freeze ${volumesFolder}`);
    const pool = join(image, relative(this.#folder, this.poolFile));
    await copy(this.poolFile, pool).finally(() => this.must(`fsfreeze --unfreeze ${volumesFolder}`));
    // All hosts share one kernel, which would take the file for a further device of the original.
    await execute('btrfstune', ['-f', '-m', pool]);
    return image;
  }

  /** Uses the image up. The host must be off. */
  async bootImage(image: string, { machineId }: { readonly machineId?: string } = {}): Promise<void> {
    rmSync(this.#folder, { recursive: true, force: true });
    renameSync(image, this.#folder);
    if (machineId !== undefined) writeFileSync(this.stored('etc/machine-id'), `${machineId}\n`);
    await this.switchOn();
  }

  /** Another machine in the same network, without a disk. */
  sibling(number: number): SoakHost {
    return new SoakHost(number, this.#dir, this.#network, this.#options);
  }

  async destroy(): Promise<void> {
    await this.cutPower();
    rmSync(this.#folder, { recursive: true, force: true });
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
    await this.destroy();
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
    else
      await this.must(`stellwerk setup --join ${member.ip}`, await member.must('stellwerk hosts invite 2> /dev/null'));
    // The hosts share the disk of this machine, which a growing pool would fill.
    const file = this.path(`${volumesFolder}.pool/settings.json`);
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), mostBytes: 2 * 2 ** 30 }));
  }
}
