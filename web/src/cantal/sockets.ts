import { shownName } from './cgroup-name.ts';
import type { Process } from './process-tree.ts';

/** GET /all_sockets. */
export interface SocketTable {
  readonly global: Stats;
  readonly by_user: Readonly<Record<string, Stats>>;
  readonly passive: PortsByUser;
  readonly active: PortsByUser;
}

export interface Stats {
  readonly by_state: Readonly<Record<string, number>>;
  readonly tx_queue: number;
  readonly rx_queue: number;
}

export interface Socket {
  readonly protocol?: string;
  readonly local_address: string;
  readonly remote_address: string;
  readonly state: string;
}

export interface Port {
  readonly stats: Stats;
  /** Null: more than 1000. */
  readonly listeners?: readonly Socket[] | null;
  readonly clients?: readonly Socket[] | null;
  readonly connections?: readonly Socket[] | null;
}

export type PortsByUser = Readonly<Record<string, Readonly<Record<string, Port>>>>;

export interface PortRow {
  /** Unique within its table. */
  readonly id: string;
  readonly uid: string;
  readonly port: string;
  readonly held: Port;
}

/** Rows for one user or for all, sorted by port. */
export function portRows(kind: string, users: PortsByUser, uid: string | null): PortRow[] {
  return Object.entries(users)
    .filter(([owner]) => uid === null || owner === uid)
    .flatMap(([owner, ports]) =>
      Object.entries(ports).map(([port, held]) => ({ uid: owner, port, held, id: `${kind}-${owner}-${port}` })),
    )
    .sort((a, b) => Number(a.port) - Number(b.port) || Number(a.uid) - Number(b.uid));
}

/** Limits the table, because every outgoing connection may have its own port. */
export const maxPorts = 200;

/** The rows with the most sockets, in their original order. */
export function busiest(rows: readonly PortRow[], max = maxPorts): readonly PortRow[] {
  if (rows.length <= max) return rows;
  const kept = new Set([...rows].sort((a, b) => totalOf(b.held.stats) - totalOf(a.held.stats)).slice(0, max));
  return rows.filter((row) => kept.has(row));
}

export function countOf({ by_state }: Stats, state: string): number {
  return by_state[state] ?? 0;
}
export function totalOf({ by_state }: Stats): number {
  return Object.values(by_state).reduce((sum, count) => sum + count, 0);
}

/** Formats the first few listening or remote addresses. */
export function placesOf({ listeners, connections }: Port, max = 4): string {
  const places = [
    ...new Set(
      (listeners ?? connections ?? []).map((socket) =>
        listeners ? `${socket.protocol ?? 'tcp'} ${socket.local_address}` : socket.remote_address,
      ),
    ),
  ];
  if (places.length === 0) return listeners ? 'connections that were accepted' : '';
  const rest = places.length - max;
  return places.slice(0, max).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}

/** A user's summary names the control groups of its processes, or the programs of those without one. */
const maxNames = 5;

/** Most frequent first. Omits kernel threads. */
export function runsOf(processes: readonly Process[]): string {
  const counts = new Map<string, number>();
  for (const process of processes) {
    if (process.cmdline === '') continue;
    const name = process.cgroup === null ? process.name : shownName(process.cgroup);
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  const names = [...counts].sort((a, b) => b[1] - a[1] || (a[0] < b[0] ? -1 : 1));
  const words = names.slice(0, maxNames).map(([name, count]) => (count > 1 ? `${name} ×${count}` : name));
  return words.join(', ') + (names.length > maxNames ? ` and ${names.length - maxNames} more` : '');
}
