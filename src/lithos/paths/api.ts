// What the tree and the agent tell each other about the tests of network paths.
import { type DoorTable, doorPorts } from '../doors/api.ts';

/** Leads to an echo service of the tree, so that a test takes the path of a door without touching an app. */
export const testDoor = doorPorts.last;

/** If the tree of a host is down, this many doors of apps show whether its containers run. */
export const sampleDoors = 3;

/** A process keeps the number of its door, and the stored state may have given it this one. */
export function isTestDoorTaken(table: Pick<DoorTable, 'doors' | 'names'> | null): boolean {
  return (
    table !== null &&
    (table.doors.some(({ port }) => port === testDoor) ||
      (table.names ?? []).some(({ ports }) => ports.some(({ door }) => door === testDoor)))
  );
}

/**
 * - `dropped`: no answer to the attempt to connect.
 * - `rejected`: an ICMP error that only a filter or a router sends.
 * - `refused`: a filter, or nothing listens.
 * - `stalled`: small packets pass, but large ones do not.
 */
export type Blockage = 'dropped' | 'rejected' | 'refused' | 'stalled';

/** `unclear`: the other side is too busy to answer, or this one lacks resources. That says nothing about the path. */
export type PathResult = 'open' | 'unclear' | Blockage;

/** From the host to a door, from a container to a door, and from a container to an address outside the host. */
export type LocalPath = 'router' | 'door' | 'outside';

export interface LocalBlockage {
  readonly paths: readonly LocalPath[];
  /** Such as `ufw`. */
  readonly cause: string;
  readonly fix: string;
}

/** `paths` of the tree's status. Present together with `doors`. */
export interface PathsStatus {
  /** Other hosts can test the door. */
  readonly hasTestDoor: boolean;
  readonly blocked: LocalBlockage | null;
  /** Those of `ways` in the door table whose doors do not answer. */
  readonly unreachable: readonly string[];
}

const consequences: Readonly<Record<LocalPath, string>> = {
  door: 'apps cannot reach their databases or other processes, even on the same host',
  router: 'the router cannot reach apps',
  outside: 'apps cannot reach the internet or other networks',
};

export function blockageText({ paths, cause }: LocalBlockage): string {
  return `connections of containers are blocked by ${cause}: ${paths.map((path) => consequences[path]).join('; ')}`;
}
