import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { readPublicKey, signRelease, writeChecksums } from '../../scripts/release/sign.mjs';
import { type Booted, type BootOptions, boot, type Said } from './booted.ts';
import { copyVersion } from './installed.ts';
import { connectMachines } from './network.ts';
import { debianPackage } from './place.ts';

/** Hosts with sshd but without Stellwerk, and a laptop whose user `anna` logs in to them as root or as `ops`. */
export interface SshHosts {
  readonly hosts: readonly Booted[];
  readonly laptop: Booted;
  /** Runs a script as anna. Her Stellwerk has no addons, and Node.js reports Windows. Her folder has the package. */
  run(script: string, input?: string): Promise<Said>;
  /** Puts the package with another version into anna's folder of that name. `postinst` ends its installation. */
  addVersion(version: string, postinst?: string): void;
  /** Signs that folder with a new key, and serves it on the laptop. Returns the options that select this release. */
  publish(version: string): Promise<string>;
  /** Waits until the last host has shut down, and boots it with its files. That replaces it in `hosts`. */
  bootLastAgain(): Promise<void>;
  stop(): Promise<void>;
}

export const sudoPassword = `it's a $ecret`;
export const commandTimeoutMs = 400_000;

const windows = `Object.defineProperty(process, 'platform', { value: 'win32' });
for (const name of ['getuid', 'geteuid', 'getgid', 'getegid']) process[name] = undefined;`;

export async function sshHosts(count: number): Promise<SshHosts> {
  const names = [...Array.from({ length: count }, (_, index) => `web${index + 1}`), 'laptop'];
  const kept = mkdtempSync(join(tmpdir(), 'ssh-host-'));
  const [disk, layer] = [join(kept, 'disk'), join(kept, 'layer')];
  const machines = await Promise.all(
    names.map((_, index) => boot({ patient: true, ...(index === count - 1 && { disk }) })),
  );
  const network = connectMachines(`ssh-hosts-${process.pid}`, machines);
  const [hosts, laptop] = [machines.slice(0, -1), machines[count]!];
  const stop = async (): Promise<void> => {
    await Promise.all(machines.map((machine) => machine.stop()));
    network.remove();
    rmSync(kept, { recursive: true, force: true });
  };
  const run: SshHosts['run'] = (script, input = '') => {
    writeFileSync(
      join(laptop.root, 'home/anna/script'),
      `export TEMP=/tmp NODE_OPTIONS=--require=/opt/windows.cjs\n${script}`,
    );
    return laptop.run('cd /home/anna && runuser -u anna -- sh script', { input, timeoutMs: commandTimeoutMs });
  };
  try {
    await Promise.all(machines.map((machine, index) => nameIt(machine, names[index] ?? '', names)));
    const key = await prepareLaptop(laptop);
    await Promise.all(hosts.map((host) => prepareHost(host, key)));
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    hosts,
    laptop,
    run,
    stop,
    async bootLastAgain() {
      const last = hosts[count - 1]!;
      await last.ended;
      last.saveDisk(layer);
      await last.stop();
      const powered: BootOptions['powered'] = (machine) => network.connect(machine, count);
      const next = await boot({ hostname: `web${count}`, disk, layers: [layer], patient: true, powered });
      [hosts[count - 1], machines[count - 1]] = [next, next];
      await next.must('systemctl start ssh');
    },
    addVersion: (version, postinst) => copyVersion(laptop, `/home/anna/${version}`, version, postinst),
    async publish(version) {
      const [key, folder] = [join(laptop.root, 'root/release-key'), join(laptop.root, 'home/anna', version)];
      await laptop.must(`ssh-keygen -q -t ed25519 -N '' -f /root/release-key`);
      writeChecksums(folder, readPublicKey(`${key}.pub`));
      signRelease(folder, key);
      await laptop.must('busybox httpd -p 127.0.0.1:8000 -h /home/anna');
      const url = `'http://127.0.0.1:8000/{version}'`;
      return `--release-url ${url} --release-version ${version} --release-key ${version}/release-key.pub`;
    },
  };
}

function nameIt(machine: Booted, name: string, names: readonly string[]): Promise<string> {
  const input = ['127.0.0.1 localhost', ...names.map((each, index) => `10.78.0.${index + 1} ${each}`), ''].join('\n');
  const script = `rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup; hostname ${name}`;
  return machine.must(`${script}; cat > /etc/hosts`, { input });
}

/** Returns anna's public key. With AES, the upload of a package costs less CPU time than with the default cipher. */
function prepareLaptop(laptop: Booted): Promise<string> {
  writeFileSync(join(laptop.root, 'opt/windows.cjs'), windows);
  laptop.copyIn(debianPackage(), `/home/anna/${basename(debianPackage())}`);
  return laptop.must(`set -e
    useradd anna; cd /home/anna; mkdir .ssh
    dpkg-deb --extract stellwerk_*.deb /opt/client; rm -r /opt/client/usr/lib/stellwerk/prebuilds
    ln -s /opt/client/usr/bin/stellwerk /usr/local/bin/
    ssh-keygen -q -t ecdsa -N '' -f .ssh/work; ssh-keygen -q -t ed25519 -N '' -f .ssh/unused
    printf 'StrictHostKeyChecking accept-new\\nLogLevel ERROR\\nCiphers aes128-gcm@openssh.com\\nIdentityFile ~/.ssh/unused\\nIdentityFile ~/.ssh/work\\n' > .ssh/config
    chown -R anna .; cat .ssh/work.pub`);
}

async function prepareHost(host: Booted, key: string): Promise<void> {
  await host.must('useradd --create-home --groups sudo ops && chpasswd', { input: `ops:${sudoPassword}\n` });
  await host.must(
    `set -e
     mkdir -p /root/.ssh; cat > /root/.ssh/authorized_keys; cp -r /root/.ssh /home/ops; chown -R ops /home/ops
     rm -f /etc/apt/sources.list
     systemctl start ssh`,
    { input: key },
  );
}

/** Removes nginx from a host, and offers its packages in a local repository, with their own installation scripts. */
export const moveNginxToRepository = `set -e
mkdir /srv/repository; cd /srv/repository
for name in nginx nginx-common; do
  mkdir -p $name/DEBIAN
  dpkg --listfiles $name | cut -c 2- | grep -vx lib | tar -c -C / --no-recursion --ignore-failed-read -T - | tar -x -C $name
  for file in preinst postinst prerm postrm templates config conffiles; do
    [ ! -e /var/lib/dpkg/info/$name.$file ] || cp -a /var/lib/dpkg/info/$name.$file $name/DEBIAN/$file
  done
  dpkg-query --show --showformat 'Package: \${Package}\\nVersion: \${Version}\\nArchitecture: \${Architecture}\\nDepends: \${Depends}\\nMaintainer: \${Maintainer}\\nDescription: nginx\\n' $name > $name/DEBIAN/control
  dpkg-deb -Znone --build $name $name.deb
  { cat $name/DEBIAN/control; echo "Filename: ./$name.deb"; echo "Size: $(stat -c %s $name.deb)"
    echo "SHA256: $(sha256sum < $name.deb | cut -c -64)"; echo; } >> Packages
done
dpkg --purge nginx nginx-common
echo 'deb [trusted=yes] file:/srv/repository ./' > /etc/apt/sources.list`;
