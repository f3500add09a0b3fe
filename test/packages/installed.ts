import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repository } from './booted.ts';

const names = ['stellwerk', 'lithos', 'cantal', 'cantal-agent', 'verwalter'];
const systemFolders = { systemd: 'systemd/system', 'sysusers.d': 'sysusers.d', 'tmpfiles.d': 'tmpfiles.d' } as const;
const maintainerScripts = ['postinst', 'prerm', 'postrm'];

/** Installs the checkout like the package: the program with the running Node.js, links, units. */
function layDown(folder: string): void {
  const program = join(folder, 'usr', 'lib', 'stellwerk');
  const bin = join(folder, 'usr', 'bin');
  for (const each of [program, bin]) mkdirSync(each, { recursive: true });
  for (const part of ['package.json', 'bin', 'dist', 'prebuilds', 'templates']) {
    cpSync(join(repository, part), join(program, part), {
      recursive: true,
      verbatimSymlinks: true,
      filter: (path) => !path.endsWith('.map'),
    });
  }
  copyFileSync(process.execPath, join(program, 'bin', 'node'));
  for (const name of names) symlinkSync('../lib/stellwerk/bin/stellwerk', join(bin, name));
  cpSync(join(repository, 'packaging', 'apparmor', 'stellwerk-userns'), join(program, 'bin', 'stellwerk-userns'));
  layPackaging(folder);
}

function layPackaging(folder: string): void {
  for (const [from, to] of Object.entries(systemFolders)) {
    cpSync(join(repository, 'packaging', from), join(folder, 'usr', 'lib', to), { recursive: true });
  }
}

/**
 * A folder that is mounted over the root of a machine before it boots (`layers` of `boot`). This is faster than a
 * package, but does not run its scripts. Users and folders are created at boot, and the units are not enabled.
 */
export function installedCheckout(): { readonly folder: string; remove(): void } {
  const folder = mkdtempSync(join(tmpdir(), 'installed-'));
  // The mode of the upper folder applies to the merged root.
  chmodSync(folder, 0o755);
  layDown(folder);
  return { folder, remove: () => rmSync(folder, { recursive: true, force: true }) };
}

export interface Debs {
  /** Returns the path of a package of this checkout with that version number. */
  of(version: string): string;
  remove(): void;
}

/**
 * Debian packages of this checkout without documentation and dependencies, which are fast to build. STELLWERK_DEB=FILE
 * uses the program and the Node.js of a package built by `npm run package`.
 */
export function checkoutDebs(made = process.env.STELLWERK_DEB ?? ''): Debs {
  const folder = mkdtempSync(join(tmpdir(), 'debs-'));
  const stage = join(folder, 'stage');
  const program = join(stage, 'usr', 'lib', 'stellwerk');
  const control = join(stage, 'DEBIAN');
  if (made === '') {
    mkdirSync(control, { recursive: true });
    layDown(stage);
  } else {
    execFileSync('dpkg-deb', ['--raw-extract', made, stage]);
    layPackaging(stage);
  }
  for (const name of maintainerScripts)
    copyFileSync(join(repository, 'packaging', 'debian', name), join(control, name));
  const manifest = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const architecture = execFileSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).trim();
  return {
    of(version) {
      const file = join(folder, `stellwerk_${version}.deb`);
      writeFileSync(join(program, 'package.json'), JSON.stringify({ ...manifest, version }));
      writeFileSync(
        join(control, 'control'),
        `Package: stellwerk\nVersion: ${version}\nArchitecture: ${architecture}\nMaintainer: nobody <nobody@localhost>\nDescription: of a test\n`,
      );
      execFileSync('dpkg-deb', ['--root-owner-group', '-Znone', '--build', stage, file], { stdio: 'ignore' });
      return file;
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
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
