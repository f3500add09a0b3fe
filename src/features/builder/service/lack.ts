// What a host lacks for the builder. Only files are read, because the agent asks often.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { diskOf, type Space } from '../../../base/disk-budget.ts';
import { isPresent } from '../../../base/is-present.ts';
import { shortHostname } from '../../../base/short-hostname.ts';
import type { BuilderLimits } from '../api.ts';
import { programFolders, socketPath, stateFolder } from '../model/places.ts';
import type { TaskProgram } from '../task.ts';
import { allocatedBytes } from './disk.ts';
import { hostMemoryIn, isHostFull, isMemoryShort, memoryAdvice, minMemoryBytes, spareMemoryBytes } from './limits.ts';

export interface HostFiles {
  has(path: string): boolean;
  read(path: string): string;
  /** Empty if the folder is missing. */
  list(path: string): readonly string[];
  /** The host's disk. What the builder has on it counts as free, because caches give way and builds end. */
  disk(): Space;
}

type MemorySetting = Pick<BuilderLimits, 'memoryBytes'>;

export const ownFiles: HostFiles = {
  has: (path) => unlessInDoubt(() => isPresent(path)) ?? false,
  read: (path) => readFileSync(path, 'utf8'),
  list: (path) => (existsSync(path) ? readdirSync(path) : []),
  disk() {
    const { bytes, freeBytes } = diskOf(existsSync(stateFolder) ? stateFolder : dirname(stateFolder));
    return { bytes, freeBytes: freeBytes + allocatedBytes() };
  },
};

const cgroupRoot = '/sys/fs/cgroup';
/** The agent has a /dev of its own. Ordinary users cannot look here. */
const hostDevices = '/proc/1/root/dev';

const packages = { slirp4netns: 'slirp4netns', 'mkfs.ext4': 'e2fsprogs', mount: 'mount', git: 'git' } as const;

export function systemProgram(name: string, { has }: HostFiles = ownFiles): string | null {
  return programFolders.map((folder) => join(folder, name)).find((path) => has(path)) ?? null;
}

function installationLack(program: TaskProgram, files: HostFiles): string | null {
  const missing = Object.entries(packages).filter(
    ([name]) => (name !== 'git' || program === 'git') && systemProgram(name, files) === null,
  );
  if (missing.length > 0) {
    const install = files.has('/usr/bin/dnf') ? 'dnf install' : 'apt-get install';
    const [names, wanted] = [missing.map(([name]) => name), missing.map(([, each]) => each)];
    return `${names.join(' and ')} ${missing.length > 1 ? 'are' : 'is'} missing; run there: ${install} ${wanted.join(' ')}`;
  }
  const limit = '/proc/sys/user/max_user_namespaces';
  if (!files.has('/proc/self/ns/user')) return 'its kernel has no user namespaces; boot one that has them';
  for (const [path, fix] of [
    [limit, 'user.max_user_namespaces=16384'],
    ['/proc/sys/kernel/unprivileged_userns_clone', 'kernel.unprivileged_userns_clone=1'],
  ] as const) {
    if (files.has(path) && files.read(path).trim() === '0') return `user namespaces are off; run there: sysctl ${fix}`;
  }
  if (files.has(socketPath)) return null;
  return `${socketPath} is missing; install the Debian or RPM package, and run there: systemctl start stellwerk-builder.socket`;
}

/** A module that the kernel loads on demand has its device file before that. */
function deviceLack({ has }: HostFiles): string | null {
  if (!has(`${hostDevices}/null`)) return null;
  const missing = Object.entries({ 'loop-control': 'loop', 'net/tun': 'tun' }).find(
    ([name]) => !has(`${hostDevices}/${name}`),
  );
  return missing === undefined ? null : `/dev/${missing[0]} is missing; run there: modprobe ${missing[1]}`;
}

export function controllerLack(name: string): string {
  return `the cgroup controller "${name}" is not available, so a build would have no limit; boot with cgroup_enable=${name}`;
}

function cgroupLack({ has, read }: HostFiles): string | null {
  const ofV2 = `${cgroupRoot}/cgroup.controllers`;
  const missing = ['memory', 'pids'].find((name) =>
    has(ofV2) ? !read(ofV2).split(/\s/).includes(name) : has(`${cgroupRoot}/systemd`) && !has(`${cgroupRoot}/${name}`),
  );
  return missing === undefined ? null : controllerLack(missing);
}

function diskLack({ disk }: HostFiles): string | null {
  if (!isHostFull({ host: disk() })) return null;
  return `its disk is nearly full. To see what takes it: stellwerk hosts disk ${shortHostname()}`;
}

function memoryLack({ has, read, list }: HostFiles, setting?: MemorySetting): string | null {
  if (!has('/proc/meminfo')) return null;
  const memory = hostMemoryIn(read('/proc/meminfo'));
  const isLacking = setting?.memoryBytes === null ? spareMemoryBytes(memory) < minMemoryBytes : isMemoryShort(memory);
  if (!isLacking) return null;
  // A running task returns its memory before the next build starts.
  const units = [cgroupRoot, `${cgroupRoot}/systemd`].flatMap((root) => list(`${root}/stellwerk_builder.slice`));
  return units.some((name) => name.endsWith('.service')) ? null : `it has no memory to spare. ${memoryAdvice}`;
}

/** A wrong lack would stop all builds, whereas the service explains one that is overlooked. */
function unlessInDoubt<T>(look: () => T | null): T | null {
  try {
    return look();
  } catch {
    return null;
  }
}

/** Without `setting`, memory is lacking only if a build would end under any setting. */
export function lackOf(program: TaskProgram, files: HostFiles = ownFiles, setting?: MemorySetting): string | null {
  return (
    installationLack(program, files) ??
    deviceLack(files) ??
    unlessInDoubt(() => cgroupLack(files)) ??
    unlessInDoubt(() => diskLack(files)) ??
    unlessInDoubt(() => memoryLack(files, setting))
  );
}
