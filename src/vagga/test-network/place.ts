import type { ContainerSpec, Filling, JoinedNamespaces, Mount } from '../../native/container.ts';
import { nativeFile } from '../../native/load.ts';
import { mapWithin } from '../run/id-map.ts';
import type { IdMaps } from '../run/own-id-maps.ts';
import type { Guest } from './guests.ts';

/** The namespaces of a test network, as descriptors. */
export interface TestSpaces {
  /** The maps of the user namespace that owns the whole network. */
  readonly maps: IdMaps;
  readonly user: number;
  readonly bridge: number;
  readonly guests: ReadonlyMap<string, { readonly net: number; readonly uts: number }>;
}

const folder = '/tmp/vagga';
/** Where a !BridgeCommand finds `vagga`. */
export const programFolder = `${folder}/bin`;
function program(): string {
  return nativeFile('vagga-network');
}

/** Places a child in its node's network, or in the bridge's if it is not a node. It gets its own user namespace. */
export function placeChild(
  spec: ContainerSpec,
  spaces: TestSpaces,
  name: string,
): ContainerSpec | { readonly problem: string } {
  const uidMap = mapWithin(spaces.maps.uidMap, spec.uidMap);
  const gidMap = mapWithin(spaces.maps.gidMap, spec.gidMap);
  if (uidMap === null || gidMap === null)
    return { problem: 'some of its ids are not mapped in the user namespace of the network' };
  const guest = spaces.guests.get(name);
  const join: JoinedNamespaces = { user: spaces.user, ...(guest ?? { net: spaces.bridge }) };
  return { ...spec, uidMap, gidMap, join };
}

/**
 * A !BridgeCommand runs as root of the user namespace that owns all nodes, so that it can enter them. Their namespaces
 * are files below /tmp/vagga/namespaces.
 */
export function placeBridgeCommand(spec: ContainerSpec, spaces: TestSpaces, guests: readonly Guest[]): ContainerSpec {
  return {
    ...spec,
    uidMap: [],
    gidMap: [],
    namespaces: { ...spec.namespaces, user: false },
    join: { user: spaces.user, net: spaces.bridge },
    mounts: [...spec.mounts, ...bridgeMounts(spaces, guests)],
  };
}

function bridgeMounts(spaces: TestSpaces, guests: readonly Guest[]): readonly (Mount | Filling)[] {
  const bound = (source: string, target: string, mode: number): readonly (Mount | Filling)[] => [
    { kind: 'file', target, mode },
    { kind: 'bind', source, target, readonly: false, exec: true },
  ];
  const made = (target: string): Filling => ({ kind: 'folder', target, mode: 0o755 });
  const files = guests.flatMap(({ name, ip }) => {
    const guest = spaces.guests.get(name);
    if (guest === undefined) return [];
    // The child has the starter's descriptors until it executes the program.
    return (['net', 'uts'] as const).flatMap((kind) =>
      bound(`/proc/self/fd/${guest[kind]}`, `${folder}/namespaces/${kind}.${ip}`, 0o444),
    );
  });
  return [
    ...[folder, programFolder, `${folder}/namespaces`].map(made),
    ...bound(program(), `${programFolder}/vagga`, 0o755),
    ...files,
  ];
}
