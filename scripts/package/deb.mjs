// The Debian package: the program in /usr/lib/stellwerk, links in /usr/bin, and files for the system.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { gzipSync } from 'node:zlib';
import { root, run } from '../run.mjs';
import { copyDocuments, debianPlaces } from './documents.mjs';
import { elfFiles, neededVersion, newest } from './elf.mjs';
import { checksums, evenOut } from './files.mjs';
import { copyrightFile } from './licences.mjs';
import { writeManual } from './program.mjs';

const home = 'usr/lib/stellwerk';
const documents = 'usr/share/doc/stellwerk';

/** Folders of packaging/, and where the system expects their files. */
const systemFolders = {
  systemd: 'usr/lib/systemd/system',
  'sysusers.d': 'usr/lib/sysusers.d',
  'tmpfiles.d': 'usr/lib/tmpfiles.d',
};
const maintainerScripts = ['preinst', 'postinst', 'prerm', 'postrm'];

/** Creates the package in the folder `out` and returns its path. */
export function makeDeb({ architecture, program, node, out, seconds, fast }) {
  const stage = join(root, 'build', 'package', `deb-${architecture}`);
  rmSync(stage, { recursive: true, force: true });
  const { version, bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const debianVersion = `${version}-1`;

  cpSync(program, join(stage, home), { recursive: true });
  mkdirSync(join(stage, 'usr/bin'), { recursive: true });
  for (const [name, file] of Object.entries(bin)) {
    symlinkSync(relative('usr/bin', join(home, file)), join(stage, 'usr/bin', name));
  }
  for (const [from, to] of Object.entries(systemFolders)) {
    const folder = join(root, 'packaging', from);
    if (existsSync(folder)) cpSync(folder, join(stage, to), { recursive: true });
  }
  const overrides = join(stage, 'usr/share/lintian/overrides');
  mkdirSync(overrides, { recursive: true });
  cpSync(join(import.meta.dirname, 'lintian-overrides'), join(overrides, 'stellwerk'));
  writeManual(join(stage, 'usr/share'));
  const pages = join(stage, 'usr/share/man/man1');
  for (const page of readdirSync(pages)) zip(join(pages, page));
  // The original's lithos_tree is described where lithos is.
  for (const name of Object.keys(bin)) {
    if (!existsSync(join(pages, `${name}.1.gz`)))
      symlinkSync(`${name.split('_')[0]}.1.gz`, join(pages, `${name}.1.gz`));
  }
  writeDocuments(join(stage, documents), { node, debianVersion, seconds });

  const control = join(stage, 'DEBIAN');
  mkdirSync(control);
  writeFileSync(
    join(control, 'md5sums'),
    checksums(stage, 'md5', (path) => !path.startsWith('DEBIAN/')),
  );
  for (const name of maintainerScripts) {
    const script = join(root, 'packaging', 'debian', name);
    if (existsSync(script)) writeFileSync(join(control, name), readFileSync(script), { mode: 0o755 });
  }
  const kibibytes = installedSize(stage);
  writeFileSync(join(control, 'control'), controlFile({ architecture, debianVersion, kibibytes, stage }));
  evenOut(stage, seconds);

  const file = join(out, `stellwerk_${debianVersion}_${architecture}.deb`);
  const compression = fast ? ['-Zzstd', '-z3'] : ['-Zxz'];
  run('dpkg-deb', ['--root-owner-group', ...compression, '--build', stage, file], { quiet: true });
  rmSync(stage, { recursive: true, force: true });
  return file;
}

function zip(file) {
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9 }));
  rmSync(file);
}

function writeDocuments(folder, { node, debianVersion, seconds }) {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'copyright'), copyrightFile(node));
  copyDocuments(folder, debianPlaces);
  cpSync(join(root, 'CHANGELOG.md'), join(folder, 'changelog'));
  const date = new Date(seconds * 1000).toUTCString().replace('GMT', '+0000');
  const entry = `stellwerk (${debianVersion}) stable; urgency=medium\n\n  * See changelog.gz.\n\n -- ${maintainer}  ${date}\n`;
  writeFileSync(join(folder, 'changelog.Debian'), entry);
  for (const name of ['changelog', 'changelog.Debian']) zip(join(folder, name));
}

const maintainer = 'The Stellwerk authors <stellwerk@localhost>';

/** Computes the size in the same way as dpkg-gencontrol(1). */
function installedSize(stage) {
  const entries = readdirSync(stage, { recursive: true, withFileTypes: true });
  const sizes = entries.map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return entry.isFile() ? Math.ceil(readFileSync(path).length / 1024) : 1;
  });
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** The GCC release that introduced each version of the C++ library. */
const gccOfLibstdcxx = { '3.4.29': 11, '3.4.30': 12, '3.4.31': 13, '3.4.32': 13, '3.4.33': 14 };

function controlFile({ architecture, debianVersion, kibibytes, stage }) {
  const files = elfFiles(join(stage, home));
  const needed = (family) => newest(files.map((file) => neededVersion(file, family)));
  const depends = [
    `libc6 (>= ${needed('GLIBC')})`,
    'libgcc-s1',
    `libstdc++6 (>= ${gccOfLibstdcxx[needed('GLIBCXX')] ?? 10})`,
    // Needed by the maintainer scripts for users and units.
    'passwd',
    'init-system-helpers (>= 1.54~)',
  ];
  return `Package: stellwerk
Version: ${debianVersion}
Architecture: ${architecture}
Maintainer: ${maintainer}
Installed-Size: ${kibibytes}
Depends: ${depends.join(', ')}
Recommends: btrfs-progs, gpgv, restic, uidmap, xz-utils, zstd
Suggests: bzip2, git, lego, nginx, openssh-client, openssh-server, slirp4netns, sudo
Section: admin
Priority: optional
Description: orchestration for small and medium Linux clusters
 Stellwerk runs containers on a cluster without a central server:
 .
  * lithos starts, sandboxes and restarts containers on each host;
  * cantal monitors hosts, containers and applications;
  * verwalter decides by a script in Lua what runs where;
  * vagga builds containers for development, without root.
 .
 The package contains the Node.js that it runs on.
`;
}
