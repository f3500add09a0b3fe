// The RPM package. It has the files and the maintainer scripts of the Debian package.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root, run } from '../run.mjs';
import { architectures } from './architectures.mjs';
import { neededVersion, newest } from './elf.mjs';
import { checksums, evenOut } from './files.mjs';
import { requiredElfFiles } from './portability.mjs';
import { description, documents, home, summary, writeSystemFiles } from './system-files.mjs';

/**
 * Creates the package in the folder `out` and returns its path.
 * @param {{ architecture: string, program: string, node: string, out: string, seconds: number, fast: boolean }} how
 * @returns {string}
 */
export function makeRpm({ architecture, program, node, out, seconds, fast }) {
  const work = join(root, 'build', 'package', `rpm-${architecture}`);
  const stage = join(work, 'stage');
  rmSync(work, { recursive: true, force: true });
  const { version, license } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  writeSystemFiles(stage, { program, node });
  // For `stellwerk doctor`, which does not read the database of rpm.
  writeFileSync(join(stage, home, 'SHA256SUMS'), checksums(join(stage, home), 'sha256'));
  evenOut(stage, seconds);

  const spec = join(work, 'stellwerk.spec');
  writeFileSync(spec, specText({ version, license, stage }));
  const macros = {
    _topdir: work,
    _rpmdir: work,
    _build_name_fmt: 'stellwerk.rpm',
    _binary_payload: fast ? 'w3.zstdio' : 'w6.xzdio',
    // rpmbuild must not strip or otherwise change files, because their digests are recorded.
    __os_install_post: '%{nil}',
    _build_id_links: 'none',
    _buildhost: 'localhost',
    use_source_date_epoch_as_buildtime: '1',
    clamp_mtime_to_source_date_epoch: '1',
    stage,
  };
  const defines = Object.entries(macros).map(([name, value]) => `--define=${name} ${value}`);
  const { rpm: target } = architectures[architecture];
  run('rpmbuild', ['-bb', '--nodeps', `--target=${target}-linux`, ...defines, spec], { quiet: true });
  const file = join(out, `stellwerk-${version}-1.${target}.rpm`);
  mkdirSync(out, { recursive: true });
  copyFileSync(join(work, 'stellwerk.rpm'), file);
  rmSync(work, { recursive: true, force: true });
  return file;
}

/** @type {(facts: { version: string, license: string, stage: string }) => string} */
function specText({ version, license, stage }) {
  const compiled = requiredElfFiles(join(stage, home));
  const needed = (family) => newest(compiled.map((file) => neededVersion(file, family)));
  return `Name: stellwerk
Version: ${version}
Release: 1
Summary: ${summary}
License: ${license}
AutoReqProv: no
Requires: glibc >= ${needed('GLIBC')}, libgcc, libstdc++.so.6(GLIBCXX_${needed('GLIBCXX')})(64bit)
Requires(post): coreutils, shadow-utils, systemd
Requires(preun): coreutils, systemd
Recommends: btrfs-progs, dnsmasq, e2fsprogs, git-core, gnupg2, restic, slirp4netns, wireguard-tools, xz, zstd
Suggests: bzip2, keepalived, nginx, openssh-clients, openssh-server, sudo

%description
${description}

%install
mkdir -p "%{buildroot}"
cp -a "%{stage}/." "%{buildroot}"

%post -p /bin/bash
${scriptlet('postinst', 'if [ "$1" = 1 ]; then set -- configure; else set -- configure earlier; fi')}
%preun -p /bin/bash
${scriptlet('prerm', whenErased)}
%postun -p /bin/bash
${scriptlet('postrm', whenErased)}
%files
%defattr(-,root,root,-)
${ownedPaths(stage).join('\n')}
`;
}

/** The argument of a scriptlet is the number of versions that are installed afterwards. */
const whenErased = '[ "$1" = 0 ] || exit 0\nset -- remove';

/**
 * @param {string} name a maintainer script of the Debian package
 * @param {string} convertArguments shell commands that replace the arguments of rpm with those of dpkg
 * @returns {string}
 */
function scriptlet(name, convertArguments) {
  const read = (...path) => readFileSync(join(root, 'packaging', ...path), 'utf8');
  return [read('rpm', 'debian-helpers.bash'), convertArguments, read('debian', name)].join('\n').replaceAll('%', '%%');
}

/**
 * Omits the folders that belong to other packages, such as /usr/bin.
 * @type {(stage: string) => string[]}
 */
function ownedPaths(stage) {
  const others = readdirSync(stage, { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => relative(stage, join(entry.parentPath, entry.name)))
    .filter((path) => ![home, documents].some((folder) => path.startsWith(`${folder}/`)));
  return [home, documents, ...others.sort()].map((path) => `"/${path}"`);
}
