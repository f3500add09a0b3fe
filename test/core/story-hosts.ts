// The machines of the story: three hosts that have only sshd, and the laptop of two people.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { ensureText } from '../../src/apps/setup/files.ts';
import type { TreeStatus } from '../../src/lithos/tree/status.ts';
import { copyProgram } from '../long/guides-services.ts';
import { type Booted, boot, type Said } from '../packages/booted.ts';
import { connectMachines, type MachineNetwork } from '../packages/network.ts';
import { architecture } from '../packages/place.ts';

/** The limit of each command and wait. Only a story that fails waits that long. */
export const limitMs = 600_000;

export const hostNames = ['web1', 'web2', 'web3'] as const;
export const floatingIp = '10.78.0.80';
export const registryAddress = '127.0.0.1:5000';

/** anna administrates the cluster, and has root on the hosts. */
export type Person = 'anna' | 'bea';
const names: readonly string[] = [...hostNames, 'laptop'];

export function ipOf(name: string): string {
  return `10.78.0.${names.indexOf(name) + 1}`;
}

export class StoryHosts {
  /** Those that have power. */
  readonly #machines = new Map<string, Booted>();
  #network: MachineNetwork | null = null;

  get laptop(): Booted {
    return this.machine('laptop');
  }

  /** The hosts that have power. */
  get living(): readonly string[] {
    return hostNames.filter((name) => this.#machines.has(name));
  }

  machine(name: string): Booted {
    const machine = this.#machines.get(name);
    if (machine === undefined) throw new Error(`${name} is off`);
    return machine;
  }

  async start(): Promise<void> {
    // `stop` must know all machines, also if one fails.
    const boots = await Promise.allSettled(names.map((name) => this.#boot(name)));
    for (const each of boots) if (each.status === 'rejected') throw each.reason;
    const machines = names.map((name) => this.machine(name));
    this.#network = connectMachines(`story-${process.pid}`, machines);
    const key = await this.#prepareLaptop();
    await Promise.all(hostNames.map((name) => prepareHost(this.machine(name), key)));
  }

  async stop(): Promise<void> {
    try {
      await Promise.all([...this.#machines.keys()].map((name) => this.cutPower(name)));
    } finally {
      this.#network?.remove();
    }
  }

  async cutPower(name: string): Promise<void> {
    const machine = this.machine(name);
    this.#machines.delete(name);
    // A killed process would still close its connections, which no host without power does.
    this.#network?.plug(names.indexOf(name) + 1, false);
    await machine.stop();
  }

  /** Gives the people the command of this package. Returns the path of the package on the laptop. */
  async installCommand(file: string, version: string, people: readonly Person[]): Promise<string> {
    const [path, folder] = [`/opt/stellwerk_${version}-1_${architecture}.deb`, `/opt/stellwerk-${version}`];
    this.laptop.copyIn(file, path);
    const links = people.map((person) => `ln -sf ${folder}/usr/bin/stellwerk ~${person}/bin/`);
    await must(this.laptop, [`dpkg-deb --extract ${path} ${folder}`, ...links].join('\n'));
    return path;
  }

  /** Runs a script in the home folder of the person. */
  run(person: Person, script: string): Promise<Said> {
    const variables = `PATH=/home/${person}/bin:$PATH STELLWERK_REGISTRY_MIRRORS=http://${registryAddress}`;
    const command = `cd ~${person} && runuser -u ${person} -- env ${variables} sh -ec "$(cat)"`;
    return this.laptop.run(command, { input: script, timeoutMs: limitMs });
  }

  /** The same, but throws with the output if the exit code is not 0. */
  async must(person: Person, script: string): Promise<string> {
    const { code, output } = await this.run(person, script);
    if (code !== 0) throw new Error(`${person}: ${script}\nended with ${code}:\n${output}`);
    return output;
  }

  async tree(name: string): Promise<TreeStatus> {
    return JSON.parse(await must(this.machine(name), 'curl -sSf --unix-socket /run/lithos/tree.sock tree/v1/status'));
  }

  /** Asks the kernels, because the state that the hosts report might be wrong. */
  async addressHolders(): Promise<readonly string[]> {
    const list = `ip -brief address show to ${floatingIp}`;
    const lists = await Promise.all(this.living.map((name) => must(this.machine(name), list)));
    return this.living.filter((_, index) => lists[index]?.includes(floatingIp));
  }

  /** For the log of a failed run. */
  async journals(): Promise<string> {
    const script = `stellwerk status; journalctl --no-pager --lines 150 --unit 'stellwerk-*' --unit 'lithos-*'`;
    const read = async (name: string) => `== ${name}\n${(await this.machine(name).run(script)).output}`;
    return (await Promise.all(this.living.map(read))).join('\n');
  }

  async #boot(hostname: string): Promise<void> {
    const machine = await boot({ hostname, patient: true });
    this.#machines.set(hostname, machine);
    const lines = ['127.0.0.1 localhost', ...names.map((name) => `${ipOf(name)} ${name}`)];
    ensureText(join(machine.root, 'etc/hosts'), `${lines.join('\n')}\n`);
    ensureText(join(machine.root, 'etc/machine-id'), `${randomBytes(16).toString('hex')}\n`);
  }

  /** The laptop also has the registry and the SFTP server for backups. Returns anna's public key. */
  #prepareLaptop(): Promise<string> {
    // With AES, the upload of a package costs less CPU time than with the default cipher.
    const config = ['StrictHostKeyChecking accept-new', 'LogLevel ERROR', 'Ciphers aes128-gcm@openssh.com'];
    ensureText(join(this.laptop.root, 'etc/ssh/ssh_config.d/story.conf'), `${config.join('\n')}\n`);
    return must(
      this.laptop,
      `for user in anna bea restic; do useradd --create-home $user; done
       for user in anna bea; do
         runuser -u $user -- sh -ec 'cd; mkdir bin .ssh; ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519'
       done
       install -m 644 ~bea/.ssh/id_ed25519.pub ~anna/bea.pub
       runuser -u anna -- ssh-keygen -q -t ed25519 -N '' -f ~anna/.ssh/backup
       install -D -m 644 ~anna/.ssh/backup.pub ~restic/.ssh/authorized_keys
       systemctl start ssh
       busybox httpd -p ${registryAddress} -h /srv
       cat ~anna/.ssh/id_ed25519.pub`,
    );
  }
}

function must(machine: Booted, script: string, input = ''): Promise<string> {
  return machine.must(`set -e\n${script}`, { input, timeoutMs: limitMs });
}

async function prepareHost(host: Booted, key: string): Promise<void> {
  copyProgram(host, 'keepalived');
  // Without sources, apt does not look for a mirror.
  const script = 'mkdir -p /root/.ssh; cat > /root/.ssh/authorized_keys; rm -f /etc/apt/sources.list';
  await must(host, `${script}; systemctl start ssh`, key);
}
