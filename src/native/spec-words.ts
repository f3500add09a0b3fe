import type { ContainerSpec, Filling, IdMapping, Mount } from './container.ts';

/** A listening TCP socket of the program. */
export interface ListeningWords {
  readonly host: string;
  readonly port: number;
  /** Its number in the program. */
  readonly fd: number;
  readonly backlog: number;
  readonly reuseAddr: boolean;
  readonly reusePort: boolean;
  readonly nonBlock: boolean;
}

/** A pair of interfaces, one in the container, one at a bridge of the host. */
export interface BridgeWords {
  readonly bridge: string;
  readonly outer: string;
  readonly inner: string;
  readonly address: string;
  readonly prefix: number;
  /** Null: no default route. */
  readonly gateway: string | null;
  readonly isolated: boolean;
}

type Placed = {
  /** A missing target is created, with its parents. */
  readonly makesPoint?: boolean;
};

/** The mounts of a plan, which can say more than the addon's specification. */
export type WordedMount =
  | Exclude<Mount, { readonly kind: 'bind' | 'tmpfs' }>
  /** `sealed`: it becomes read-only once the mounts below it have their mount points. */
  | (Mount & Placed & { readonly kind: 'bind'; readonly sealed?: boolean })
  | (Mount &
      Placed & { readonly kind: 'tmpfs'; readonly noExec?: boolean; readonly uid?: number; readonly gid?: number })
  /** What the root has at the target before all other mounts, read-only. */
  | (Placed & { readonly kind: 'image-path'; readonly target: string })
  /** A read-only file in memory. Its content is not part of the plan. */
  | (Placed & {
      readonly kind: 'secret';
      readonly target: string;
      readonly mode: number;
      readonly exec: boolean;
      readonly uid: number;
      readonly gid: number;
    });

type Always = 'uid' | 'gid' | 'uidMap' | 'gidMap' | 'namespaces' | 'argv';
type Sometimes =
  'root' | 'hostname' | 'cwd' | 'supplementaryGroups' | 'rlimits' | 'keepCapabilities' | 'seccomp' | 'passedFds';

/** What a plan says of its container. The program that reads the plan has fixed values for the rest of a specification. */
export type WordedSpec = Pick<ContainerSpec, Always> & {
  readonly [Key in Sometimes]?: ContainerSpec[Key] | undefined;
} & {
  readonly mounts: readonly (WordedMount | Filling)[];
  readonly idMappedRoot?: boolean;
  /** Selects the image mode. Changes to the root may take this much. */
  readonly overlayBytes?: number | undefined;
  /** In the image mode: a second lower folder, below `root`. */
  readonly imageBase?: string | undefined;
  /** The program is process 1. */
  readonly firstProcess?: boolean;
  /** The program is not executed. */
  readonly idle?: boolean;
  /** Only programs of uid 0 have these. */
  readonly rootCapabilities?: readonly string[];
  readonly bridge?: BridgeWords | null;
  /** Run on the host's files and as the host's root, but in the container's network. */
  readonly afterSetup?: readonly string[];
  /** Opened in the container's network. */
  readonly listen?: readonly ListeningWords[];
  readonly seccompAllow?: readonly string[];
  readonly noNewPrivileges?: boolean;
  readonly env?: readonly (readonly [name: string, value: string])[];
};

const namespaceOrder = ['user', 'mount', 'pid', 'ipc', 'uts', 'cgroup', 'net'] as const;

/**
 * The words that native/container/spec_words.cc reads. `lithos tree` restarts a container whose words change: their order
 * and form must stay as they are in released versions.
 */
export function specWords(spec: WordedSpec): readonly string[] {
  return [
    ...optional('root', spec.root),
    ...flag('idmapped-root', spec.idMappedRoot),
    ...optional('image-mode', spec.overlayBytes?.toString()),
    ...optional('image-base', spec.imageBase),
    ...flag('first-process', spec.firstProcess),
    ...flag('idle', spec.idle),
    ...optional('hostname', spec.hostname),
    ...optional('cwd', spec.cwd),
    ...['uid', `${spec.uid}`, 'gid', `${spec.gid}`],
    ...each('group', (spec.supplementaryGroups ?? []).map(String)),
    ...spec.uidMap.flatMap((row) => mappingWords('uid-map', row)),
    ...spec.gidMap.flatMap((row) => mappingWords('gid-map', row)),
    ...each(
      'unshare',
      namespaceOrder.filter((name) => spec.namespaces[name]),
    ),
    ...(spec.bridge ? bridgeWords(spec.bridge) : []),
    ...each('after-setup', spec.afterSetup ?? []),
    ...(spec.passedFds ?? []).flatMap(({ from, to }) => ['pass-fd', `${from}`, `${to}`]),
    ...(spec.listen ?? []).flatMap(listeningWords),
    ...spec.mounts.flatMap(mountWords),
    ...Object.entries(spec.rlimits ?? {}).flatMap(([name, value]) => ['rlimit', name, `${value}`]),
    ...each('keep-capability', spec.keepCapabilities ?? []),
    ...each('root-capability', spec.rootCapabilities ?? []),
    ...optional('seccomp', spec.seccomp),
    ...each('seccomp-allow', spec.seccompAllow ?? []),
    ...flag('no-new-privileges', spec.noNewPrivileges),
    ...each(
      'env',
      (spec.env ?? []).map(([name, value]) => `${name}=${value}`),
    ),
    ...each('argv', spec.argv),
  ];
}

function each(key: string, values: readonly string[]): readonly string[] {
  return values.flatMap((value) => [key, value]);
}

function optional(key: string, value: string | undefined): readonly string[] {
  return value === undefined ? [] : [key, value];
}

function flag(key: string, value: boolean | undefined): readonly string[] {
  return value === true ? [key] : [];
}

function mappingWords(key: string, { inside, outside, count }: IdMapping): readonly string[] {
  return [key, `${inside}`, `${outside}`, `${count}`];
}

function bridgeWords(network: BridgeWords): readonly string[] {
  const { bridge, outer, inner, address, prefix, gateway, isolated } = network;
  return ['network', bridge, outer, inner, address, `${prefix}`, gateway ?? '', isolated ? 'isolated' : 'open'];
}

function listeningWords(socket: ListeningWords): readonly string[] {
  return [
    ...['listen', socket.host, `${socket.port}`, `${socket.fd}`, `${socket.backlog}`],
    socket.reuseAddr ? 'reuse-addr' : 'no-reuse-addr',
    socket.reusePort ? 'reuse-port' : 'no-reuse-port',
    socket.nonBlock ? 'non-block' : 'block',
  ];
}

/** `unsaid` has no properties: a new field of a mount does not compile until it has a word here. */
function mountWords(entry: WordedMount | Filling): readonly string[] {
  const owner = (uid: number | undefined, gid: number | undefined): readonly string[] => [
    ...optional('owner', uid?.toString()),
    ...optional('owner-group', gid?.toString()),
  ];
  const said = (words: readonly string[], _unsaid: Record<string, never>): readonly string[] => words;
  switch (entry.kind) {
    case 'bind': {
      const { kind, source, target, readonly, exec, base, devices, idMapped, sealed, makesPoint, ...unsaid } = entry;
      const access = [readonly ? 'ro' : 'rw', exec ? 'exec' : 'noexec'];
      const details = [...optional('beneath', base), ...flag('devices', devices), ...flag('idmapped', idMapped)];
      const later = [...flag('sealed', sealed), ...flag('make-point', makesPoint)];
      return said([kind, source, target, ...access, ...details, ...later], unsaid);
    }
    case 'tmpfs': {
      const { kind, target, sizeBytes, mode, sealed, noExec, uid, gid, makesPoint, ...unsaid } = entry;
      const flags = [...flag('sealed', sealed), ...flag('no-exec', noExec), ...flag('make-point', makesPoint)];
      return said([kind, target, `${sizeBytes}`, mode.toString(8), ...flags, ...owner(uid, gid)], unsaid);
    }
    case 'image-path': {
      const { kind, target, makesPoint, ...unsaid } = entry;
      return said([kind, target, ...flag('make-point', makesPoint)], unsaid);
    }
    case 'secret': {
      const { kind, target, mode, exec, uid, gid, makesPoint, ...unsaid } = entry;
      const details = [...owner(uid, gid), ...flag('make-point', makesPoint)];
      return said([kind, target, mode.toString(8), exec ? 'exec' : 'noexec', ...details], unsaid);
    }
    case 'proc': {
      const { kind, target, unmasked, ...unsaid } = entry;
      return said([kind, target, ...flag('unmasked', unmasked)], unsaid);
    }
    case 'dev':
    case 'pts':
    case 'sys': {
      const { kind, target, ...unsaid } = entry;
      return said([kind, target], unsaid);
    }
    case 'folder': {
      const { kind, target, mode, uid, gid, ...unsaid } = entry;
      return said([`make-${kind}`, target, mode.toString(8), ...owner(uid, gid)], unsaid);
    }
    case 'file': {
      const { kind, target, mode, text, ...unsaid } = entry;
      return said([`make-${kind}`, target, mode.toString(8), ...optional('text', text)], unsaid);
    }
    case 'copy': {
      const { kind, source, target, uid, gid, overlay, ...unsaid } = entry;
      return said([kind, source, target, ...owner(uid, gid), ...flag('overlay', overlay)], unsaid);
    }
    default:
      return entry satisfies never;
  }
}
