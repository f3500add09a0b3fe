import { type Json, objectOf, parseJson } from '../../base/json.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { presentDoors } from '../../formats/doors.ts';
import { numberedText, withoutNumber } from '../../formats/numbered.ts';
import { readStoredFile } from '../../formats/stored-file.ts';
import type { NameServer } from '../dns/servers.ts';
import type { DoorTable } from './api.ts';
import type { Uplink } from './forwarding.ts';
import type { Lease } from './lease.ts';
import type { NameAddresses } from './names.ts';
import type { AllowedPorts } from './publishing.ts';

/** doors.json of runtime-dir: what the next tree needs to write the same packet filter. */
export interface SavedDoors {
  readonly table: DoorTable | null;
  readonly leases: readonly Lease[];
  /** See freePlace. */
  readonly cursor: number;
  readonly names: NameAddresses;
  readonly allowed: AllowedPorts;
  readonly uplinks: readonly Uplink[];
  readonly hasAgent: boolean;
  readonly unreachable: readonly string[];
  readonly nameServers: readonly NameServer[];
}

const nothing: SavedDoors = {
  table: null,
  leases: [],
  cursor: 0,
  names: {},
  allowed: {},
  uplinks: [],
  hasAgent: false,
  unreachable: [],
  nameServers: [],
};

/** The first tree after the start of the host finds no file. It begins with `bootTable`, and has reached no host yet. */
export function readSavedDoors(
  path: string,
  log: (line: string) => void,
  bootTable: () => DoorTable | null = () => null,
): SavedDoors {
  const saved = readStoredFile(path, parseDoors, log);
  if (saved !== null) return saved;
  const table = bootTable();
  return { ...nothing, table, unreachable: table?.ways ?? [] };
}

function parseDoors(bytes: Buffer): SavedDoors {
  const stored = withoutNumber('doors', parseJson(`${bytes}`)) as Json;
  return presentDoors(objectOf(stored)) as unknown as SavedDoors;
}

export function saveDoors(path: string, saved: SavedDoors): void {
  replaceFile(path, numberedText('doors', saved), { mode: 0o600, durable: false });
}
