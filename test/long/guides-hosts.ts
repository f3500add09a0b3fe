import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Booted, boot, type Said } from '../packages/booted.ts';
import { connectMachines } from '../packages/network.ts';
import { architecture } from '../packages/place.ts';
import { copyProgram, serviceNames, startServices } from './guides-services.ts';
import type { User } from './guides-steps.ts';

const names = ['web1', 'web2', 'web3', 'ams1', 'laptop'] as const;
export type Name = (typeof names)[number];

export const stepTimeoutMs = 900_000;
export const addressOf = (name: Name): string => `203.0.113.${names.indexOf(name) + 1}`;

const apps = ['hello.apps', 'notes.apps', 'shop', 'shop--staging.apps', 'wiki', 'wiki.apps'].map(
  (name) => `${name}.example.com`,
);

const hostsFile = (appsAddress: string): string => `127.0.0.1 localhost
${names.map((name) => `${addressOf(name)} ${name} ${name}.example.com`).join('\n')}
${addressOf('laptop')} ${serviceNames.join(' ')}
${appsAddress} ${apps.join(' ')}
`;

const addUser = (user: User): string => `useradd --create-home ${user}
runuser -u ${user} -- sh -ec 'cd; ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519
  echo "StrictHostKeyChecking accept-new" > .ssh/config; echo cd > .shell
  git config --global user.name ${user}; git config --global user.email ${user}@example.com'`;

const trust = 'cat >> /etc/ssl/certs/ca-certificates.crt';

/** The servers of the guides, and a laptop with two ordinary users. anna logs in to the servers as root. */
export class GuideHosts {
  readonly #folder = mkdtempSync(join(tmpdir(), 'guides-'));
  readonly #network = connectMachines(`guides-${process.pid}`, []);
  readonly #machines = new Map<Name, Booted>();
  readonly #reboots: Promise<void>[] = [];
  readonly #mounts: string[] = [];
  #certificate = '';

  get reboots(): number {
    return this.#reboots.length;
  }

  machine(name: Name): Booted {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`${name} is off`);
    return machine;
  }

  async addLaptop(file: string, version: string): Promise<void> {
    const laptop = await this.#create('laptop');
    copyProgram(laptop, 'git');
    // Builds cannot keep their cache on overlayfs. Docker's unused folder is on a real disk.
    await laptop.must('mount --bind /var/lib/docker /home');
    await laptop.must(`set -e\n${addUser('anna')}\n${addUser('ben')}`);
    await this.replacePackage(file, version);
    this.#certificate = await startServices(laptop);
    await laptop.must(trust, { input: this.#certificate });
  }

  /** Makes the file the only package in anna's home folder, and installs its command. */
  async replacePackage(file: string, version: string): Promise<void> {
    const laptop = this.machine('laptop');
    await laptop.must('rm -f ~anna/stellwerk_*.deb');
    laptop.copyIn(file, `/home/anna/stellwerk_${version}-1_${architecture}.deb`);
    await this.installClient();
  }

  /** Unpacks the command from the package in anna's home folder. */
  async installClient(): Promise<void> {
    await this.machine('laptop').must(`set -e
      rm -rf /opt/client; dpkg-deb --extract ~anna/stellwerk_*.deb /opt/client
      ln -sf /opt/client/usr/bin/stellwerk /usr/local/bin/`);
  }

  /** Boots a server without Stellwerk. With `diskSize`, its data gets a disk that a test can fill. */
  async addServer(name: Name, diskSize?: string): Promise<void> {
    const server = await this.#create(name, diskSize);
    const input = await this.machine('laptop').must('cat ~anna/.ssh/id_ed25519.pub');
    await server.must('mkdir -p ~/.ssh && cat > ~/.ssh/authorized_keys && systemctl enable --now ssh', { input });
    await server.must(trust, { input: this.#certificate });
  }

  /** Replaces a change of the DNS records of all apps. */
  pointAppsTo(address: string): void {
    for (const { root } of this.#machines.values()) writeFileSync(join(root, 'etc/hosts'), hostsFile(address));
  }

  /** Runs a script in the user's shell, which keeps its working directory. */
  type(user: User, script: string): Promise<Said> {
    const laptop = this.machine('laptop');
    writeFileSync(join(laptop.root, 'run/typed'), `. ~/.shell\n${script}\necho "cd $PWD" > ~/.shell\n`);
    return laptop.run(`runuser -u ${user} -- bash -e /run/typed`, { timeoutMs: stepTimeoutMs });
  }

  async cutPower(name: Name): Promise<void> {
    const machine = this.machine(name);
    this.#machines.delete(name);
    await machine.stop();
  }

  async stop(): Promise<void> {
    await Promise.allSettled(this.#reboots);
    await Promise.all([...this.#machines.keys()].map((name) => this.cutPower(name)));
    this.#network.remove();
    for (const mount of this.#mounts) execFileSync('umount', [mount]);
    rmSync(this.#folder, { recursive: true });
  }

  /** On the disk of this machine, the hosts would report the space that other programs take. */
  #addDisk(size = '20G'): string {
    const disk = mkdtempSync(join(this.#folder, 'disk-'));
    execFileSync('mke2fs', ['-q', '-t', 'ext4', '-m', '0', `${disk}.img`, size]);
    execFileSync('mount', ['-o', 'loop', `${disk}.img`, disk]);
    this.#mounts.push(disk);
    return disk;
  }

  async #create(name: Name, diskSize?: string): Promise<Booted> {
    const upper = join(this.#addDisk(), 'upper');
    mkdirSync(upper);
    const machine = await this.#powerOn(name, this.#addDisk(diskSize), upper);
    await machine.must(
      'rm -f /etc/machine-id /var/lib/dbus/machine-id /etc/apt/sources.list; systemd-machine-id-setup; cat > /etc/hosts',
      { input: hostsFile(addressOf('web1')) },
    );
    return machine;
  }

  /** The machine boots again whenever it has shut itself down. */
  async #powerOn(name: Name, disk: string, upper: string): Promise<Booted> {
    const powered = ({ pid }: Pick<Booted, 'pid'>): void => {
      this.#network.connect({ pid }, names.indexOf(name) + 1);
      const readdress = `ip -4 address flush dev eth0; ip address add ${addressOf(name)}/24 dev eth0`;
      execFileSync('nsenter', [`--target=${pid}`, '--net', 'sh', '-ec', readdress]);
    };
    const machine = await boot({ hostname: name, disk, upper, patient: true, powered });
    this.#machines.set(name, machine);
    const reboot = async (): Promise<void> => {
      await this.cutPower(name);
      await this.#powerOn(name, disk, upper);
    };
    void machine.ended.then(() => {
      if (this.#machines.get(name) === machine) this.#reboots.push(reboot());
    });
    return machine;
  }
}
