import { type ContainerSpec, containerAddon, isFailure, type JoinedNamespaces } from '../../native/container.ts';
import { mapWithin } from './id-map.ts';
import { type IdMaps, maximumIdMaps } from './own-id-maps.ts';

/** A network shared by several commands, with the user namespace that owns it. */
export interface SharedNetwork {
  /** The maps of that user namespace, which cover all of the user's ids. */
  readonly maps: IdMaps;
  readonly join: JoinedNamespaces;
}

/** Creates a network with only lo, which is up. It exists until it is closed and its last process has exited. */
export function makeIsolatedNetwork(): SharedNetwork | { readonly problem: string } {
  const maps = maximumIdMaps();
  if ('problem' in maps) return maps;
  const made = containerAddon().makeNamespaces({
    namespaces: { user: true, mount: false, pid: false, ipc: false, uts: false, cgroup: false, net: true },
    ...maps.value,
  });
  return isFailure(made) ? { problem: made.message } : { maps: maps.value, join: made };
}

export function closeNetwork({ join }: SharedNetwork): void {
  for (const fd of [join.user, join.net, join.uts]) if (fd !== undefined) containerAddon().closeFd(fd);
}

/** Places a command in the network. Its user namespace is nested in the network's. */
export function inNetwork(spec: ContainerSpec, { maps, join }: SharedNetwork): ContainerSpec | { problem: string } {
  const uidMap = mapWithin(maps.uidMap, spec.uidMap);
  const gidMap = mapWithin(maps.gidMap, spec.gidMap);
  if (uidMap === null || gidMap === null)
    return { problem: 'some of its ids are not mapped in the user namespace of the network' };
  return { ...spec, uidMap, gidMap, join, namespaces: { ...spec.namespaces, net: false } };
}
