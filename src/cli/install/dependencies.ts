// The packages of the distribution that a host needs beside Stellwerk.
import { adviceText, command } from '../../base/advice.ts';
import type { Facts, PackageFormat } from './facts.ts';

export interface Dependency {
  readonly name: string;
  /** What the host lacks without it. Null: setup fails without it. */
  readonly without: string | null;
}

interface Entry extends Pick<Dependency, 'without'>, Readonly<Record<PackageFormat, string>> {
  /** The package counts as installed if the host has this program. */
  readonly program: string;
}

const entry = (program: string, deb: string, without: string | null, rpm = deb): Entry => ({
  program,
  deb,
  rpm,
  without,
});

const noTunnel = 'this host has no encrypted tunnel to the others';
const noBuilds = 'this host cannot build images';

/** The tree talks to nf_tables itself, so it needs no nftables. */
const entries: readonly Entry[] = [
  entry('nginx', 'nginx', null),
  entry('mkfs.btrfs', 'btrfs-progs', 'volumes have no snapshots and no copies'),
  entry('zstd', 'zstd', 'copies of volumes are slower, and none arrives from a host that has zstd'),
  entry('restic', 'restic', 'scheduled backups do not work'),
  entry('dnsmasq', 'dnsmasq-base', 'the names of processes are not in DNS', 'dnsmasq'),
  entry('wg', 'wireguard-tools', noTunnel),
  entry('wireguard-go', 'wireguard-go', noTunnel),
  entry('slirp4netns', 'slirp4netns', noBuilds),
  entry('mkfs.ext4', 'e2fsprogs', noBuilds),
  entry('git', 'git', 'this host cannot deploy what "git push" sends', 'git-core'),
];

export const dependencyPrograms: readonly string[] = entries.map(({ program }) => program);

/** The command that installs the package of a program. Null: the host has it, or has no known package manager. */
export function installCommand({ format, programs }: Facts, program: string): string | null {
  const found = entries.find((each) => each.program === program);
  if (format === null || found === undefined || programs.includes(program)) return null;
  return adviceText(format === 'deb' ? command('apt-get', 'install', found.deb) : command('dnf', 'install', found.rpm));
}

/** `router` is the option of the command, if it was given. */
export function missingDependencies(facts: Facts, router: boolean | undefined): readonly Dependency[] {
  const { format, programs, hasWireguardModule, wantsRouter } = facts;
  if (format === null) return [];
  const needless = [...((router ?? wantsRouter) ? [] : ['nginx']), ...(hasWireguardModule ? ['wireguard-go'] : [])];
  return entries
    .filter(({ program }) => !programs.includes(program) && !needless.includes(program))
    .map((each) => ({ name: each[format], without: each.without }));
}
