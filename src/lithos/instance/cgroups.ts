import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { meansNoLimit } from '../config/no-limit.ts';
import { isRouterLeaf, precedentShares, protectedBytes } from '../daemons/precedence.ts';
import { joinCgroup, processesOf, supervisorLeaf } from './cgroup-processes.ts';
import { delegatedScope } from './delegated-scope.ts';
import type { DeviceLimit, InstanceLimits } from './desired.ts';

/** Where containers get their cgroups: one folder of v2, or one below each controller of v1 (cgroups(7)). */
export interface Hierarchy {
  /** v1: the controllers that are mounted together. v2: the controllers that the kernel offers here. */
  readonly controllers: readonly string[];
  readonly unified: boolean;
  /** The cgroup of this process. The cgroups of containers are created below it. */
  readonly own: string;
  /** The service's cgroup if the tree is a systemd service. `own` is then the enclosing slice. See besideService. */
  readonly service?: string;
}

/** The controllers used by default. `name` is the hierarchy in which systemd manages services. */
const usualControllers = ['name', 'cpu', 'cpuacct', 'memory', 'blkio', 'pids'];

/** Finds the mounted hierarchies and a process's cgroup in each, given the text of its files in /proc. */
export function findHierarchies(mountinfo: string, cgroup: string): readonly Hierarchy[] {
  const paths = cgroup.split('\n').flatMap((line) => {
    const { id, names, path } = /^(?<id>\d+):(?<names>[^:]*):(?<path>\/.*)$/.exec(line)?.groups ?? {};
    return id === undefined || names === undefined || path === undefined ? [] : [{ names: names.split(','), path }];
  });
  const seen = new Set<string>();
  return mountinfo.split('\n').flatMap((line): readonly Hierarchy[] => {
    const [before, after] = line.split(' - ');
    const [, , , root, point] = (before ?? '').split(' ');
    const [type, , options] = (after ?? '').split(' ');
    if (root === undefined || point === undefined || (type !== 'cgroup' && type !== 'cgroup2')) return [];
    const unified = type === 'cgroup2';
    const mounted = (options ?? '').split(',');
    const entry = paths.find(({ names }) => (unified ? names[0] === '' : names.some((name) => mounted.includes(name))));
    if (entry === undefined) return [];
    const controllers = unified ? [] : entry.names.map((name) => (name === 'name=systemd' ? 'name' : name));
    const key = unified ? 'unified' : controllers.join(',');
    if (seen.has(key)) return [];
    seen.add(key);
    // A container sees only its part of the hierarchy, so a path outside that part does not apply.
    const inside = root === '/' ? entry.path : entry.path.startsWith(root) ? entry.path.slice(root.length) : '/';
    return [{ controllers, unified, own: join(unescapeMount(point), inside) }];
  });
}

function unescapeMount(path: string): string {
  return path.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

export interface CgroupsOptions {
  /** Folder below this process's own cgroup. A service uses a scope with this name instead (delegated-scope.ts). */
  readonly name: string;
  /** As in master.yaml. An empty list selects the default controllers. */
  readonly controllers: readonly string[];
  readonly warn: (text: string) => void;
  /** The pid of a tree whose prepared cgroup is the parent. With null (default), this process's cgroup is used. */
  readonly ofTree?: number | null;
}

export interface Made {
  readonly folders: readonly string[];
  /** Requested limits that are not in effect. */
  readonly missing: readonly string[];
}

export interface Cgroups {
  /** Creates the cgroup and sets its limits. Returns the folders that a knot must join, if any could be created. */
  create(leaf: string, limits: InstanceLimits): Made;
  /** Whether memory limits can be set. */
  limitsMemory(): boolean;
  /** Returns one folder of the cgroup for display, or null if cgroups are unavailable. */
  folderOf(leaf: string): string | null;
  /**
   * Moves a knot out of the tree's service so that systemd does not kill it with the service. The knots and the router
   * get their precedence here, so that one that is adopted gets it too.
   */
  shelter(knotPid: number, leaf: string): void;
  /** Call after the last `shelter`. Removes the folder outside the scope unless a container is in it. */
  removeFormerHome(): void;
  /** Returns false while the cgroup still has processes. */
  remove(leaf: string): boolean;
  /** Removes the parent folder of all cgroups. Returns true if it is gone. */
  removeAll(): boolean;
}

/** Throws if master.yaml names a controller that this host does not have. */
export function openCgroups({ name, controllers, warn, ofTree = null }: CgroupsOptions): Cgroups {
  const supervisor = `/${name}/${supervisorLeaf}`;
  const found = findHierarchies(
    readFileSync('/proc/self/mountinfo', 'utf8'),
    readFileSync(`/proc/${ofTree ?? 'self'}/cgroup`, 'utf8'),
  )
    .map((each) =>
      // The tree moved there before it re-executed itself (see delegate).
      each.own.endsWith(supervisor) ? { ...each, own: each.own.slice(0, -supervisor.length) } : each,
    )
    .map(besideService);
  const warned = new Set<string>();
  const warnOnce = (text: string): void => {
    if (warned.has(text)) return;
    warned.add(text);
    warn(text);
  };
  const tracking = found.find(isTracking)?.service;
  const others = found.flatMap(({ service }) => (service === undefined || service === tracking ? [] : [service]));
  const scope =
    tracking === undefined
      ? null
      : delegatedScope({ cgroupName: name, services: [tracking, ...others], isTree: ofTree === null, warn: warnOnce });
  /** The parent of new cgroups. It is `name` while there is no scope, and containers stay there until they end. */
  let home = scope === null || scope.ensure() === 'missing' ? name : scope.name;
  const homes = scope === null ? [name] : [scope.name, name];
  const parent = ({ own, service }: Hierarchy, which = home): string => join(own, service === undefined ? name : which);
  const all = found.map((each) => withOffered(each, home === name ? each.own : parent(each)));
  const wanted = controllers.length === 0 ? usualControllers : controllers;
  const limiting = chooseHierarchies(all, wanted);
  const naming = all.filter(isTracking);
  const chosen = [...limiting, ...naming.filter((each) => !limiting.includes(each))];
  const offered = new Set(chosen.flatMap((hierarchy) => hierarchy.controllers));
  const missing = controllers.filter((each) => each !== 'name' && !offered.has(each));
  if (missing.length > 0) throw new Error(`cgroup-controllers: ${missing.join(', ')}: not available on this host`);

  let usable: readonly Hierarchy[] = chosen;
  /** The parent of each cgroup that is in use. */
  const homeOf = new Map<string, string>();
  const folder = (hierarchy: Hierarchy, leaf: string, which = homeOf.get(leaf)): string =>
    join(parent(hierarchy, which), leaf);
  const give = (dir: string, { file, text, needed }: LimitFile): string | null => {
    try {
      writeFileSync(join(dir, file), text);
      return null;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (!needed) return null;
      warnOnce(`cgroup: …/${file}: ${code}: this limit does not hold`);
      return `${file}: ${code}`;
    }
  };

  const shares = precedentShares();
  const prefer = (leaf: string, which: string | undefined, bytes: number): void => {
    for (const each of usable)
      for (const file of precedenceFiles(each, bytes, shares)) give(folder(each, leaf, which), file);
  };

  const prepare = (hierarchy: Hierarchy): boolean => {
    try {
      mkdirSync(parent(hierarchy), { recursive: true });
      if (!hierarchy.unified || ofTree !== null) return true;
      if (home === name) delegate(hierarchy, name, warnOnce);
      else writeFileSync(join(parent(hierarchy), 'cgroup.subtree_control'), delegated(hierarchy, '+'));
      return true;
    } catch (error) {
      const { code, path } = error as NodeJS.ErrnoException;
      warnOnce(`cgroup: ${path}: ${code}: containers run without a cgroup there, their limits do not hold`);
      return false;
    }
  };
  usable = chosen.filter(prepare);

  /** An administrator may have stopped the scope. */
  const renewHome = (): void => {
    if (scope === null) return;
    const state = scope.ensure();
    const next = state === 'missing' ? name : scope.name;
    if (next === home && state !== 'started') return;
    home = next;
    usable = chosen.filter(prepare);
  };

  const findHome = (leaf: string): string => {
    // The other hierarchies have the same folder for both homes.
    const tracked = usable.filter(isTracking);
    const having = (is: (dir: string) => boolean): string | undefined =>
      homes.find((which) => tracked.some((each) => is(folder(each, leaf, which))));
    // The cgroup is empty if the knot has not started its container yet.
    return having((dir) => processesOf(dir).length > 0) ?? having(existsSync) ?? home;
  };

  const removeFrom = (which: readonly string[], leaf: string): boolean =>
    usable.flatMap((each) => which.map((one) => removed(folder(each, leaf, one)))).every((gone) => gone);

  /** Removes the folder outside the scope once its last container has ended. */
  const removeFormerHome = (): void => {
    if (home === name || [...homeOf.values()].includes(name)) return;
    for (const hierarchy of usable) {
      const dir = parent(hierarchy, name);
      if (hierarchy.service === undefined || !existsSync(dir)) continue;
      for (const entry of readdirSync(dir, { withFileTypes: true })) {
        if (entry.isDirectory()) removed(join(dir, entry.name));
      }
      removed(dir);
    }
  };

  return {
    create(leaf, limits) {
      renewHome();
      const former = homeOf.get(leaf);
      homeOf.set(leaf, home);
      if (former !== undefined && former !== home) {
        removeFrom([former], leaf);
        removeFormerHome();
      }
      const folders: string[] = [];
      const missing: string[] = [];
      for (const hierarchy of usable) {
        const dir = folder(hierarchy, leaf);
        try {
          mkdirSync(dir, { recursive: true });
        } catch (error) {
          warnOnce(`cgroup: ${(error as Error).message}`);
          continue;
        }
        folders.push(dir);
        for (const limit of limitFiles(hierarchy, limits)) {
          const problem = give(dir, limit);
          if (problem !== null) missing.push(problem);
        }
      }
      const held = usable.flatMap(({ controllers: each }) => each);
      return { folders, missing: [...missing, ...withoutController(held, limits)] };
    },
    limitsMemory: () => usable.some(({ controllers: each }) => each.includes('memory')),
    folderOf(leaf) {
      // Prefer the memory controller, whose accounting is read most often.
      const shown = usable.find(({ controllers: each }) => each.includes('memory')) ?? usable[0];
      return shown === undefined ? null : folder(shown, leaf);
    },
    shelter(knotPid, leaf) {
      if (!homeOf.has(leaf)) homeOf.set(leaf, findHome(leaf));
      try {
        for (const each of usable.filter(({ service }) => service !== undefined))
          joinCgroup(folder(each, supervisorLeaf), [`${knotPid}`]);
        prefer(supervisorLeaf, homeOf.get(leaf), protectedBytes.knots);
        if (isRouterLeaf(leaf)) prefer(leaf, homeOf.get(leaf), protectedBytes.router);
      } catch (error) {
        const { code, path } = error as NodeJS.ErrnoException;
        warnOnce(`cgroup: ${path}: ${code}: containers end with this service; ${killModeHint}`);
      }
    },
    removeFormerHome,
    remove(leaf) {
      if (!removeFrom(homes, leaf)) return false;
      const former = homeOf.get(leaf);
      homeOf.delete(leaf);
      if (former === name) removeFormerHome();
      return true;
    },
    removeAll() {
      // systemd removes the cgroup of the scope.
      scope?.release();
      return usable
        .map((hierarchy) => {
          // systemd manages the controllers that a slice enables for its services.
          if (hierarchy.unified && hierarchy.service === undefined) undelegate(hierarchy, name);
          return removed(join(hierarchy.own, name));
        })
        .every((gone) => gone);
    },
  };
}

/** systemd uses these hierarchies to track a service's processes, even if they carry no limits. */
function isTracking({ service, unified, controllers }: Hierarchy): boolean {
  return service !== undefined && (unified || controllers.includes('name'));
}

const killModeHint = 'set KillMode=process in its unit';

/**
 * systemd kills every process in a service's cgroup when it stops the service. On v2, it also cannot restart the
 * service while that cgroup has children with limits. If the tree is a service, its containers therefore get a sibling
 * in the same slice.
 */
export function besideService(hierarchy: Hierarchy): Hierarchy {
  if (!hierarchy.own.endsWith('.service')) return hierarchy;
  const slice = dirname(hierarchy.own);
  try {
    // A service of a user manager may have write access only to its own cgroup.
    accessSync(slice, constants.W_OK);
  } catch {
    return hierarchy;
  }
  return { ...hierarchy, own: slice, service: hierarchy.own };
}

/** Prefers v2 if it has the controllers that limits need, otherwise v1. Never uses both for one controller. */
export function chooseHierarchies(all: readonly Hierarchy[], wanted: readonly string[]): readonly Hierarchy[] {
  const unified = all.find((each) => each.unified);
  if (unified !== undefined && ['cpu', 'memory'].some((each) => unified.controllers.includes(each))) return [unified];
  return all.filter((each) => !each.unified && each.controllers.some((controller) => wanted.includes(controller)));
}

function withOffered(hierarchy: Hierarchy, dir: string): Hierarchy {
  if (!hierarchy.unified) return hierarchy;
  try {
    const offered = readFileSync(join(dir, 'cgroup.controllers'), 'utf8').trim().split(/\s+/);
    // cpu.stat always exists and replaces cpuacct.
    return { ...hierarchy, controllers: [...offered.filter((each) => each !== ''), 'cpuacct'] };
  } catch {
    return hierarchy;
  }
}

/**
 * A cgroup that enables controllers for its children cannot contain processes (cgroup-v2.rst, "no internal processes"),
 * so this process moves to a leaf. Controllers are unavailable if other processes share its cgroup, as in a login
 * session.
 */
function delegate(hierarchy: Hierarchy, name: string, warnOnce: (text: string) => void): void {
  const supervisor = join(hierarchy.own, name, supervisorLeaf);
  mkdirSync(supervisor, { recursive: true });
  try {
    // A slice has no processes outside its services.
    if (hierarchy.service === undefined) writeFileSync(join(supervisor, 'cgroup.procs'), `${process.pid}`);
    for (const dir of [hierarchy.own, join(hierarchy.own, name)]) {
      writeFileSync(join(dir, 'cgroup.subtree_control'), delegated(hierarchy, '+'));
    }
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException;
    warnOnce(
      `cgroup: ${path}: ${code}: limits do not hold; run the tree in a cgroup of its own (systemd: Delegate=yes)`,
    );
  }
}

function delegated({ controllers }: Hierarchy, sign: '+' | '-'): string {
  return ['cpu', 'memory', 'pids', 'io']
    .flatMap((each) => (controllers.includes(each) ? [`${sign}${each}`] : []))
    .join(' ');
}

/** Undoes `delegate` so that the folders can be removed before this process exits. */
function undelegate(hierarchy: Hierarchy, name: string): void {
  try {
    for (const dir of [join(hierarchy.own, name), hierarchy.own]) {
      writeFileSync(join(dir, 'cgroup.subtree_control'), delegated(hierarchy, '-'));
    }
    writeFileSync(join(hierarchy.own, 'cgroup.procs'), `${process.pid}`);
  } catch {
    // The cgroup was never delegated, or has other processes. The removal reports any leftovers.
  }
}

/** One file of a cgroup. A file that is not `needed` is written only if the kernel supports it. */
export interface LimitFile {
  readonly file: string;
  readonly text: string;
  readonly needed: boolean;
}

const periodUs = 100_000;

/** cgroup-v2.rst; cgroup-v1/{memory,pids,blkio-controller}.rst, scheduler/sched-bwc.rst. */
export function limitFiles({ unified, controllers }: Hierarchy, limits: InstanceLimits): readonly LimitFile[] {
  const files: LimitFile[] = [];
  const need = (file: string, text: string | number): void => void files.push({ file, text: `${text}`, needed: true });
  const help = (file: string, text: string | number): void => void files.push({ file, text: `${text}`, needed: false });
  const { memoryBytes, memoryHighBytes, cpuShares, cpuCores, pids, ioWeight, ioMax } = limits;
  if (controllers.includes('memory')) {
    if (meansNoLimit(memoryBytes)) {
      // The cgroup may still have the limit of an earlier run.
      help(unified ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes', unified ? 'max' : -1);
      help(unified ? 'memory.max' : 'memory.limit_in_bytes', unified ? 'max' : -1);
      if (unified) help('memory.oom.group', 0);
    } else if (memoryBytes !== null) {
      need(unified ? 'memory.max' : 'memory.limit_in_bytes', memoryBytes);
      // The limit including swap must never be below the limit without it. Swap accounting may be disabled.
      help(unified ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes', unified ? 0 : memoryBytes);
      if (unified) help('memory.oom.group', 1);
    }
    if (memoryHighBytes !== null) need(unified ? 'memory.high' : 'memory.soft_limit_in_bytes', memoryHighBytes);
  }
  if (controllers.includes('cpu')) {
    if (cpuShares !== null) need(unified ? 'cpu.weight' : 'cpu.shares', unified ? weightOf(cpuShares) : cpuShares);
    if (cpuCores !== null) {
      const quota = Math.round(cpuCores * periodUs);
      if (unified) need('cpu.max', `${quota} ${periodUs}`);
      else {
        help('cpu.cfs_period_us', periodUs);
        need('cpu.cfs_quota_us', quota);
      }
    }
  }
  if (controllers.includes('pids') && pids !== null) need('pids.max', pids);
  if (controllers.includes(unified ? 'io' : 'blkio')) {
    if (ioWeight !== null) {
      // The range is 10 to 1000 in v1 and 1 to 10000 in v2. Only some I/O schedulers honour the weight.
      if (unified) help('io.weight', `default ${ioWeight}`);
      else help('blkio.weight', Math.min(1000, Math.max(10, Math.round(ioWeight / 10))));
    }
    for (const limit of ioMax) files.push(...deviceFiles(unified, limit));
  }
  return files;
}

/** Version 1 cannot protect memory. */
export function precedenceFiles(hierarchy: Hierarchy, bytes: number, shares: number): readonly LimitFile[] {
  const { unified, controllers } = hierarchy;
  const weight = unified
    ? { file: 'cpu.weight', text: `${weightOf(shares)}` }
    : { file: 'cpu.shares', text: `${shares}` };
  return [
    ...(controllers.includes('cpu') ? [weight] : []),
    ...(unified && controllers.includes('memory') ? [{ file: 'memory.low', text: `${bytes}` }] : []),
  ].map((each) => ({ ...each, needed: false }));
}

function deviceFiles(unified: boolean, limit: DeviceLimit): readonly LimitFile[] {
  const number = deviceNumber(limit.device);
  const parts = [
    ['rbps', 'blkio.throttle.read_bps_device', limit.readBytes],
    ['wbps', 'blkio.throttle.write_bps_device', limit.writeBytes],
    ['riops', 'blkio.throttle.read_iops_device', limit.reads],
    ['wiops', 'blkio.throttle.write_iops_device', limit.writes],
  ] as const;
  const asked = parts.filter(([, , value]) => value !== null);
  if (!unified) return asked.map(([, file, value]) => ({ file, text: `${number} ${value}`, needed: true }));
  const text = asked.map(([name, , value]) => ` ${name}=${value}`).join('');
  return asked.length === 0 ? [] : [{ file: 'io.max', text: `${number}${text}`, needed: true }];
}

/** Returns MAJOR:MINOR (makedev(3)). A file that is not a device yields 0:0, which the kernel rejects. */
function deviceNumber(path: string): string {
  const rdev = statSync(path, { throwIfNoEntry: false })?.rdev ?? 0;
  return `${(rdev >> 8) & 0xfff}:${(rdev & 0xff) | ((rdev >> 12) & 0xfff00)}`;
}

/** Returns the limits whose controller is not in any available hierarchy. */
function withoutController(held: readonly string[], limits: InstanceLimits): readonly string[] {
  const asked = [
    ['memory', limits.memoryBytes ?? limits.memoryHighBytes],
    ['cpu', limits.cpuShares ?? limits.cpuCores],
    ['pids', limits.pids],
  ] as const;
  const missing = asked.filter(([name, value]) => value !== null && !held.includes(name)).map(([name]) => name);
  const io = limits.ioMax.length > 0 && !held.includes('io') && !held.includes('blkio') ? ['io'] : [];
  return [...missing, ...io].map((name) => `controller ${name} is not available`);
}

/** Converts cpu-shares (2 to 262144) linearly to a weight of cgroup v2 (1 to 10000). */
export function weightOf(shares: number): number {
  return Math.min(10_000, Math.max(1, Math.round(1 + ((shares - 2) * 9999) / 262_142)));
}

function removed(dir: string): boolean {
  for (const path of [join(dir, supervisorLeaf), dir]) {
    try {
      rmdirSync(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' && existsSync(path)) return false;
    }
  }
  return true;
}
