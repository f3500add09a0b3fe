// What all processes of the service have in common.
import { fchmodSync } from 'node:fs';
import { Socket } from 'node:net';
import { type ContainerSpec, containerAddon, type IdMapping, must } from '../../../native/container.ts';
import { builderUser, programFolders } from '../model/places.ts';

export interface Account {
  readonly uid: number;
  readonly gid: number;
}

type Identity = Required<Pick<NodeJS.Process, `${'get' | 'set'}e${'u' | 'g'}id` | `set${'uid' | 'gid' | 'groups'}`>>;
const identity = process as Identity;

/** The range just below those of apps. */
const firstId = 2 ** 30 - 65_536;

export const noNamespaces = {
  user: false,
  mount: false,
  pid: false,
  ipc: false,
  uts: false,
  cgroup: false,
  net: false,
};

/** Node.js looks up a name only to take its id. */
export function builderAccount(): Account {
  try {
    identity.setegid(builderUser);
    identity.seteuid(builderUser);
    return { uid: identity.geteuid(), gid: identity.getegid() };
  } catch {
    throw new Error(`the user ${builderUser} is missing; run there: systemd-sysusers`);
  } finally {
    identity.seteuid(0);
    identity.setegid(0);
  }
}

/** For all threads, and for good. */
export function leaveRoot({ uid, gid }: Account): void {
  identity.setgroups([]);
  identity.setgid(gid);
  identity.setuid(uid);
}

/** Root of a sandbox is the builder's user, so that the service can end it. */
export function idMapsOf({ uid, gid }: Account): Pick<ContainerSpec, 'uidMap' | 'gidMap'> {
  const map = (own: number): readonly IdMapping[] => [
    { inside: 0, outside: own, count: 1 },
    { inside: 1, outside: firstId + 1, count: 65_535 },
  ];
  return { uidMap: map(uid), gidMap: map(gid) };
}

/** A helper runs as root of a user namespace, and sees the files of the host. */
export function helperSpec(change: Pick<ContainerSpec, 'argv' | 'stdio'> & Partial<ContainerSpec>): ContainerSpec {
  return {
    ...{ env: { PATH: programFolders.join(':') }, cwd: '/', namespaces: noNamespaces, mounts: [], cgroups: [] },
    ...{ uidMap: [], gidMap: [], uid: 0, gid: 0, rlimits: {} },
    ...{ keepCapabilities: [], noNewPrivileges: true, seccomp: 'off', init: false },
    ...change,
  };
}

/** The caller closes `other` when the child has started. */
export function openPipe(use: 'read' | 'write'): { readonly own: Socket; readonly other: number } {
  const { read, write } = must(containerAddon().makePipe());
  // Programs open /dev/stderr, and are not the owner of the pipe.
  fchmodSync(read, 0o666);
  const isRead = use === 'read';
  const own = new Socket({ fd: isRead ? read : write, readable: isRead, writable: !isRead });
  // The end of the child is reported in another way.
  return { own: own.on('error', () => {}), other: isRead ? write : read };
}
