// What a host tells about itself before anything is changed. The script needs no Stellwerk on the host.
import { isIP } from 'node:net';
import { isLoopback } from '../../base/address.ts';
import { groupBy } from '../../base/group-by.ts';

export type PackageFormat = 'deb' | 'rpm';

export interface Installation {
  readonly version: string;
  /** `unfinished`: the package manager was interrupted. `other`: an archive or the npm package. */
  readonly kind: 'package' | 'unfinished' | 'other';
}

export interface Facts {
  readonly hostname: string;
  readonly machineId: string;
  /** Such as "Debian GNU/Linux 13 (trixie)". */
  readonly system: string;
  /** As `uname -m` or dpkg names it. */
  readonly architecture: string;
  /** Null: the host has neither apt-get nor dnf. */
  readonly format: PackageFormat | null;
  readonly hasSystemd: boolean;
  readonly hasWireguardModule: boolean;
  /** Those of the programs that the script was asked for. */
  readonly programs: readonly string[];
  readonly installed: Installation | null;
  /** Salted digests of the cluster keys. Empty: the host is in no cluster. */
  readonly clusterKeys: readonly string[];
  /** Whether an earlier setup has given the agent an address. */
  readonly hasAddress: boolean;
  /** False after `setup --no-router`. */
  readonly wantsRouter: boolean;
  /** Without those of containers and of the tunnel. */
  readonly ips: readonly string[];
  /** `TYPE BASE64` */
  readonly hostKeys: readonly string[];
}

export function factsScript(programs: readonly string[], salt: string): string {
  return `exec 2> /dev/null
has() { command -v "$1" > /dev/null; }
each() { sed "s/^/$1 /"; }
option() { sed -n "s/^$1: *[\\"']\\{0,1\\}\\([^\\"' ]*\\).*/\\1/p" /etc/verwalter/verwalter.yaml; }
uname -n | each hostname
echo "machine-id $(cat /etc/machine-id)"
(. /etc/os-release && echo "$PRETTY_NAME" || uname -s) | each system
if has apt-get; then
  echo format deb
  dpkg --print-architecture | each architecture
  dpkg-query --show --showformat 'package \${Version} \${db:Status-Status}\\n' stellwerk
elif has dnf; then
  echo format rpm
  rpm --quiet --query stellwerk && rpm --query --queryformat 'package %{VERSION} installed\\n' stellwerk
fi
uname -m | each architecture
stellwerk --version
[ -d /run/systemd/system ] && echo systemd yes
{ [ -d /sys/module/wireguard ] || modprobe --dry-run wireguard; } && echo wireguard yes
for name in ${programs.join(' ')}; do has $name && echo "program $name"; done
file=$(option cluster-key-file)
grep -Eio '^ *[0-9a-f]{32,}' "\${file:-/etc/verwalter/cluster.key}" | tr A-F a-f | while read -r key; do
  echo "${salt}$key" | sha256sum | each cluster-key
done
option host | each agent-host
grep -o -e '--host[ =][^ ]*' /etc/default/stellwerk-agent | cut -c 8- | each agent-host
grep -q '"router": false' /etc/verwalter/setup.json && echo router no
if has ip; then ip -oneline address show up scope global | each address; else hostname -I | each addresses; fi
cat /etc/ssh/ssh_host_*_key.pub | each host-key
true`;
}

export function readFacts(output: string): Facts {
  const lines = groupBy(output.split('\n'), (line) => line.split(' ')[0] ?? '');
  const all = (name: string): readonly string[] => (lines.get(name) ?? []).map((line) => line.slice(name.length + 1));
  const one = (name: string): string => all(name)[0]?.trim() ?? '';
  return {
    hostname: one('hostname').split('.')[0] ?? '',
    machineId: one('machine-id'),
    system: one('system'),
    architecture: one('architecture'),
    format: (['deb', 'rpm'] as const).find((format) => format === one('format')) ?? null,
    hasSystemd: lines.has('systemd'),
    hasWireguardModule: lines.has('wireguard'),
    programs: all('program'),
    installed: installationOf(one('package'), one('stellwerk')),
    clusterKeys: all('cluster-key'),
    hasAddress: all('agent-host').some((host) => host !== 'localhost' && !isLoopback(host)),
    wantsRouter: !lines.has('router'),
    ips: [...all('address').flatMap(ipOfLine), ...one('addresses').split(' ')].filter((ip) => isIP(ip) !== 0),
    hostKeys: all('host-key').map((line) => line.split(' ').slice(0, 2).join(' ')),
  };
}

function installationOf(packageLine: string, programVersion: string): Installation | null {
  const [version = '', state = 'not-installed'] = packageLine.split(' ');
  if (state === 'not-installed' || state === 'config-files')
    return programVersion === '' ? null : { version: programVersion, kind: 'other' };
  const isComplete = state === 'installed' || state.startsWith('triggers');
  return { version: version.replace(/-\d+$/, ''), kind: isComplete ? 'package' : 'unfinished' };
}

const internalInterface = /^(lo$|lithos|stellwerk|docker|br-|virbr|veth|cni|cali|flannel|lxc|lxd|podman)/;

/** Temporary IPv6 addresses change every day. */
function ipOfLine(line: string): readonly string[] {
  const [, name = '', , address = '', ...flags] = line.split(/\s+/);
  const isUsable = !internalInterface.test(name) && !flags.includes('temporary') && !flags.includes('deprecated');
  return isUsable ? [address.replace(/\/\d+$/, '')] : [];
}
