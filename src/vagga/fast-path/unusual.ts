import type { ContainerSpec } from '../../native/container.ts';

/** The values that native/vagga assumes. */
const granted = {
  writableRoot: [undefined, false],
  rlimits: [{}],
  noNewPrivileges: [false],
  seccomp: ['off'],
  cgroups: [[]],
  stdio: [[0, 1, 2]],
  init: [true],
} as const satisfies Partial<Record<keyof ContainerSpec, readonly unknown[]>>;

/** Fields that are stored in the plan or computed for each run. */
const planned = [
  ...['argv', 'programs', 'env', 'cwd', 'root', 'namespaces', 'uidMap', 'gidMap', 'uid', 'gid', 'umask', 'mounts'],
  ...['supplementaryGroups', 'keepCapabilities'],
] as readonly (keyof ContainerSpec)[];

/** Why native/vagga cannot start this container; null: it can. */
export function unusualSpec(spec: ContainerSpec): string | null {
  for (const [key, value] of Object.entries(spec)) {
    if (planned.includes(key as keyof ContainerSpec)) continue;
    const allowed: readonly unknown[] = Object.hasOwn(granted, key)
      ? granted[key as keyof typeof granted]
      : [undefined];
    if (!allowed.some((each) => JSON.stringify(each) === JSON.stringify(value))) return `its ${key} is unusual`;
  }
  const { user, mount } = spec.namespaces;
  if (!user || !mount) return 'its namespaces are unusual';
  return spec.root === undefined ? 'it has no root' : null;
}
