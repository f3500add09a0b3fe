import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { type Booted, type BootOptions, boot } from './booted.ts';
import { architecture, debianPackage, ownVersion, repository } from './place.ts';

/** The files of the Debian package. All tests share the folder, and must not change it. */
export function unpackedPackage(): string {
  const file = debianPackage();
  const folder = join(repository, 'build', 'package', 'tested', `unpacked-${statSync(file).ctimeMs}`);
  mkdirSync(dirname(folder), { recursive: true });
  const unpack = '[ -d "$2" ] || { dpkg-deb --extract "$1" "$2.new" && mv "$2.new" "$2"; }';
  execFileSync('flock', [`${folder}.lock`, 'sh', '-c', unpack, 'sh', file, folder]);
  return folder;
}

/**
 * Boots a machine that has the files of the package. This is faster than an installation, but does not run its scripts.
 * Users and folders are created at boot, and the units are not enabled.
 */
export function bootInstalled(options: Omit<BootOptions, 'layers'> = {}): Promise<Booted> {
  return boot({ ...options, layers: [unpackedPackage()] });
}

/** Expects what `stellwerk setup` creates by default, on a host of a cluster with this many other hosts. */
export async function expectPoolAndTunnel(host: Booted, peers: number): Promise<void> {
  expect(await host.must('findmnt --noheadings --output FSTYPE,SOURCE /var/lib/stellwerk/volumes')).toMatch(
    /^btrfs +\/dev\/loop\d+\n$/,
  );
  // The keeper of a host without volumes runs only on demand.
  const list = 'curl -sSf -X POST --unix-socket /run/lithos/keeper.sock http://keeper/v1/list';
  expect(JSON.parse(await host.must(list)).value.pool).toMatchObject({ kind: 'file', obstacle: null });
  await host.must('systemctl is-active stellwerk-keeper');
  await host.until(`wg show stellwerk0 && [ $(wg show stellwerk0 peers | wc -l) = ${peers} ]`);
}

/**
 * Puts the package with another version number into a folder of the machine, and returns its path there. The script
 * `postinst` ends its installation.
 */
export function copyVersion(machine: Booted, folder: string, version: string, postinst = ''): string {
  const stage = mkdtempSync(join(tmpdir(), 'version-'));
  const path = join(folder, `stellwerk_${version}-1_${architecture}.deb`);
  const replace = (file: string, from: string, to: string): void =>
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(from, to));
  try {
    execFileSync('dpkg-deb', ['--raw-extract', debianPackage(), stage]);
    const dist = join(stage, 'usr/lib/stellwerk/dist');
    for (const file of readdirSync(dist).filter((each) => /\.c?js$/.test(each)))
      replace(join(dist, file), `"${ownVersion}"`, `"${version}"`);
    // The code caches have the former number.
    for (const file of readdirSync(dist).filter((each) => each.endsWith('.cache'))) rmSync(join(dist, file));
    replace(join(stage, 'DEBIAN/control'), `Version: ${ownVersion}`, `Version: ${version}`);
    appendFileSync(join(stage, 'DEBIAN/postinst'), `${postinst}\n`);
    mkdirSync(join(machine.root, folder), { recursive: true });
    execFileSync('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z1', '--build', stage, join(machine.root, path)]);
    return path;
  } finally {
    rmSync(stage, { recursive: true });
  }
}

/** A later version with which the command of this checkout still works. */
export function patchVersion(number: number): string {
  return ownVersion.replace(/\d+$/, `${number}`);
}

/** A script that creates a busybox image and the sandbox `app`, with container configs by name. */
export const imageScript = (services: Readonly<Record<string, string>>): string => `set -e
image=/srv/images/one
for folder in bin config dev proc sys tmp etc; do mkdir -p $image/$folder; done
cp /bin/busybox $image/bin/
for name in sh sleep; do ln -sf busybox $image/bin/$name; done
touch $image/etc/hosts
cat > /etc/lithos/sandboxes/app.yaml <<'END'
image-dir: /srv/images
allow-users: [10]
allow-groups: [10]
default-user: 10
default-group: 10
END
${Object.entries(services)
  .map(([name, text]) => `cat > $image/config/${name}.yaml <<'END'\n${text}\nEND\n`)
  .join('')}`;
