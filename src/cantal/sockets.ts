import type { SocketRow } from '../native/scanner.ts';

/** The socket table as GET /all_sockets returns it. */
export interface SocketTable {
  readonly global: Stats;
  readonly by_user: ByKey<Stats>;
  /** uid → local port: sockets that serve. */
  readonly passive: ByKey<ByKey<PassivePort>>;
  /** uid → remote port: sockets of clients. */
  readonly active: ByKey<ByKey<ActivePort>>;
}

export interface Stats {
  readonly by_state: Record<string, number>;
  tx_queue: number;
  rx_queue: number;
}

export interface SocketJson {
  readonly protocol: 'tcp' | 'udp';
  readonly local_address: string;
  readonly remote_address: string;
  readonly state: string;
  readonly tx_queue: number;
  readonly rx_queue: number;
  readonly uid: number;
}

interface PassivePort {
  readonly stats: Stats;
  readonly listeners: readonly SocketJson[] | null;
  readonly clients: readonly SocketJson[] | null;
}

interface ActivePort {
  readonly stats: Stats;
  readonly connections: readonly SocketJson[] | null;
}

type ByKey<T> = Readonly<Record<string, T>>;

/** The states of include/net/tcp_states.h, as in /proc/net/tcp. */
const stateNames = [
  'UNKNOWN',
  'ESTABLISHED',
  'SYN_SENT',
  'SYN_RECV',
  'FIN_WAIT1',
  'FIN_WAIT2',
  'TIME_WAIT',
  'CLOSE',
  'CLOSE_WAIT',
  'LAST_ACK',
  'LISTEN',
  'CLOSING',
] as const;
const listen = 10;
const closed = 7;

/** Longer lists are omitted, because their statistics are more useful. */
const longestList = 1000;

/**
 * A socket is passive if it listens, or if it uses the local port of a listener (with the same address, or if the
 * listener accepts all addresses). A UDP socket without a remote address is passive too. All others are active.
 */
export function socketTable(sockets: readonly SocketRow[]): SocketTable {
  const listeners = sockets.filter(isListener);
  const ports = new Set(listeners.map(({ localPort }) => localPort));
  const listening = new Set(
    listeners.flatMap(({ protocol, local, localPort, family }) =>
      isWildcard(local) ? [`${protocol} ${localPort}`] : [`${protocol} ${family} ${local}`],
    ),
  );
  // Most sockets use a port without a listener, so addresses are formatted only for the others.
  const serves = (socket: SocketRow): boolean =>
    ports.has(socket.localPort) &&
    (listening.has(`${socket.protocol} ${socket.localPort}`) ||
      listening.has(`${socket.protocol} ${socket.family} ${socket.local}`));

  const global = noStats();
  const byUser = new Map<number, Stats>();
  const passive = new Map<number, Map<number, Bucket>>();
  const active = new Map<number, Map<number, Bucket>>();
  for (const socket of sockets) {
    count(global, socket);
    count(inserted(byUser, socket.uid, noStats), socket);
    const isPassive = isListener(socket) || serves(socket);
    const byPort = inserted(isPassive ? passive : active, socket.uid, () => new Map<number, Bucket>());
    const bucket = inserted(byPort, isPassive ? socket.localPort : socket.remotePort, noBucket);
    count(bucket.stats, socket);
    const list = isListener(socket) ? bucket.listeners : bucket.connections;
    // One entry beyond the limit shows that the list is too long.
    if (list.length <= longestList) list.push(socket);
  }
  return {
    global,
    by_user: object(byUser, (stats) => stats),
    passive: object(passive, (ports) =>
      object(ports, ({ stats, listeners, connections }) => ({
        stats,
        listeners: shown(listeners),
        clients: shown(connections),
      })),
    ),
    active: object(active, (ports) =>
      object(ports, ({ stats, connections }) => ({ stats, connections: shown(connections) })),
    ),
  };
}

interface Bucket {
  readonly stats: Stats;
  readonly listeners: SocketRow[];
  readonly connections: SocketRow[];
}

function noStats(): Stats {
  return { by_state: {}, tx_queue: 0, rx_queue: 0 };
}
function noBucket(): Bucket {
  return { stats: noStats(), listeners: [], connections: [] };
}

function isWildcard(address: string): boolean {
  return address.startsWith('0.0.0.0:') || address.startsWith('[::]:');
}

/** For a bound UDP socket that is not connected, the kernel reports CLOSE. */
function isListener({ protocol, state }: SocketRow): boolean {
  return protocol === 'tcp' ? state === listen : state === closed;
}

function stateName(socket: SocketRow): string {
  return socket.protocol === 'udp' && isListener(socket) ? 'LISTEN' : (stateNames[socket.state] ?? 'UNKNOWN');
}

function count(stats: Stats, socket: SocketRow): void {
  const name = stateName(socket);
  stats.by_state[name] = (stats.by_state[name] ?? 0) + 1;
  // The queue of a listening TCP socket contains connections, not bytes.
  if (socket.state === listen) return;
  stats.tx_queue += socket.sendQueue;
  stats.rx_queue += socket.receiveQueue;
}

function shown(list: readonly SocketRow[]): readonly SocketJson[] | null {
  if (list.length > longestList) return null;
  return list.map((socket) => ({
    protocol: socket.protocol,
    local_address: socket.local,
    remote_address: socket.remote,
    state: stateName(socket),
    tx_queue: socket.sendQueue,
    rx_queue: socket.receiveQueue,
    uid: socket.uid,
  }));
}

function inserted<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  const held = map.get(key);
  if (held !== undefined) return held;
  const made = make();
  map.set(key, made);
  return made;
}

function object<V, T>(map: ReadonlyMap<number, V>, as: (value: V) => T): ByKey<T> {
  return Object.fromEntries([...map].map(([key, value]) => [key, as(value)]));
}
