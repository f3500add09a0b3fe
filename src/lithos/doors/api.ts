// What the agent and the tree tell each other about doors.
import type { NumberRange } from '../../config/ids.ts';
import type { SleepReport } from '../sleep/api.ts';
import type { Crowding } from '../tracking/api.ts';
import type { TunnelTable } from '../tunnel/api.ts';

/** Apps and the router connect to this address. Connections go to all ready instances of the cluster in turn. */
export const doorAddress = '10.82.0.1';
/**
 * For a second and third attempt. These lead to different hosts whenever two hosts have a ready instance, and the first
 * one prefers this host. Taking turns would not do: under load, all three attempts could reach the same failed host.
 */
export const fallbackAddresses = ['10.82.0.2', '10.82.0.3'] as const;

/**
 * The router connects from this address for requests that it can repeat. The tree aborts such a connection as soon as
 * its target stops acknowledging, which is several seconds before gossip declares a host dead.
 */
export const repeatableSource = fallbackAddresses[0];

/**
 * Each leads to half of the instances. The router repeats a request that it has sent only at the same address, so a
 * request that ends the program cannot reach both of two instances. With more, a repetition goes to the other half.
 */
export const halfAddresses = ['10.82.0.4', '10.82.0.5'] as const;
/** At a door with `members`, each leads to one instance, and to the same one on all hosts. */
export const stickyAddresses: readonly string[] = Array.from({ length: 64 }, (_, index) => `10.82.0.${64 + index}`);
/** The router connects from this address to repeat a request that it has sent. */
export const repeatSource = fallbackAddresses[1];

/** The router answers its readiness URL by asking itself at this address. The tree refuses that while it cannot serve. */
export const readinessAddress = '127.82.0.1';

/** Programs that are configured for Docker send their DNS queries here. The knot routes it to the host. */
export const dockerResolver = '127.0.0.11';
/** In `extra-hosts`, it stands for an address of the container's host. */
export const hostPlaceholder = '10.82.0.254';

export const doorPorts = { first: 20_000, last: 24_999 } as const;

/** PUT /v1/doors of tree.sock. It replaces the previous table and outlives the tree. */
export interface DoorTable {
  /** Identifies the content. */
  readonly version: string;
  /** The address by which the other hosts know this one. Absent: the routes decide. */
  readonly address?: string;
  /** Addresses of the other hosts, also those within the tunnel. Only these may connect to doors. */
  readonly hosts: readonly string[];
  /** Their further addresses. These keep their open connections, but get no new ones. */
  readonly closed?: readonly string[];
  /** For each other host, the address at which this one reaches its doors. The tree tests them. */
  readonly ways?: readonly string[];
  readonly tunnel?: TunnelTable;
  /** Those of `hosts` and `closed` that are down. Connections that doors have led there are aborted. */
  readonly lost?: readonly string[];
  readonly doors: readonly Door[];
  readonly names?: readonly NamedProcess[];
  /** Of several entries for one port, the first one with a ready instance applies. */
  readonly published?: readonly Publication[];
}

export type Protocol = 'tcp' | 'udp';

export interface Port {
  readonly protocol: Protocol;
  readonly port: number;
}

/** A process that containers reach by its name, on the ports on which it listens. */
export interface NamedProcess {
  readonly sandbox: string;
  readonly name: string;
  /** The names of its containers on this host. */
  readonly local: readonly string[];
  readonly ports: readonly NamedPort[];
  /** Those of all hosts. Absent: the sandbox has no container on this host. */
  readonly instances?: readonly NamedInstance[];
}

/** An instance that the containers of its sandbox reach at its own address, and by its host name. */
export interface NamedInstance {
  /** Of its container. */
  readonly name: string;
  /** Its host name follows from this. */
  readonly stem: string;
  /** Absent: it is on this host. `ports` are those to which its host leads connections, as `53/udp`. */
  readonly remote?: { readonly host: string; readonly address: string; readonly ports: readonly string[] };
}

export interface NamedPort extends Port {
  /** The number at which hosts accept this port from each other. Unless it is in `doors`, it is a side door. */
  readonly door: number;
  /** The number of ready instances that listen on the port, by the address of another host. */
  readonly remote: Readonly<Record<string, number>>;
}

/** A port of this host that leads to the port `target` of a process in `names`. */
export interface Publication extends Port {
  readonly sandbox: string;
  readonly name: string;
  readonly target: number;
}

export interface Door {
  readonly port: number;
  readonly sandbox: string;
  /** `reaches` of a process config names the door as SANDBOX/NAME. */
  readonly name: string;
  /** The number of ready instances by the address of another host. */
  readonly remote: Readonly<Record<string, number>>;
  /** For sticky sessions: the containers of all instances, including those of this host. */
  readonly members?: readonly Member[];
  /** All instances, while the router compares them. The addresses for sticky sessions lead to them in turn. */
  readonly sampled?: readonly Member[];
  /**
   * Present if the router waits long enough at this door for a start. `allowed`: its instance may be asleep, so silence
   * is no fault. `suspended`: none may sleep now, so the tree aborts the attempts that get no answer.
   */
  readonly sleep?: 'allowed' | 'suspended';
  /** The addresses of a host that has lost the volume of the process. Connections through this door to there are aborted. */
  readonly former?: readonly string[];
}

export interface Member {
  readonly name: string;
  /** The address of its host. Absent: this host. */
  readonly host?: string;
  /** It is not ready. It stays in the list, because hosts select the instances of each other by their position. */
  readonly isDown?: true;
}

/**
 * PUT /v1/checks of tree.sock, by the name of the container. A verdict applies only to the run with this pid. A door
 * without a verdict stays as it is. If no request has arrived for 6 s, listening is enough to open a door.
 *
 * PUT /v1/readiness has the same form. It is for containers without a port behind a door, which have only a name.
 */
export type CheckVerdicts = Readonly<Record<string, { readonly pid: number; readonly ok: boolean }>>;

/** `network` of a container's status. */
export interface InstanceNetwork extends SleepReport {
  readonly address: string;
  /** All listening TCP sockets, as `0.0.0.0:3000` or `[::1]:3000`. */
  readonly listens: readonly string[];
  /** The port behind the door: the configured one, or else the lowest reachable one. Null until the program listens. */
  readonly port: number | null;
  /** The reachable TCP and UDP ports, as `53/udp`. */
  readonly ports: readonly string[];
  /** Its name leads to it. */
  readonly isServing: boolean;
  readonly door: 'shut' | 'open' | 'draining';
  /** The number of refused outgoing connections by `ADDRESS:PORT`, or by `NAME:PORT` for a process in `reaches`. */
  readonly refused: Readonly<Record<string, number>>;
  /** The TCP ports of its own container to which it has tried to connect while starting, and that it has never opened. */
  readonly closedPorts?: readonly number[];
}

/** `doors` of the tree's status. Present if a sandbox or a pattern has a network with doors. */
export interface DoorsStatus {
  /** Absent: tracked connections and source ports have not been short in the last 30 s. */
  readonly crowdings?: readonly Crowding[] | undefined;
  /** Why DNS does not answer the names of these sandboxes, although the host has dnsmasq. Absent: it does. */
  readonly nameServerFailures?: Readonly<Record<string, string>> | undefined;
  /** Of the table in effect. */
  readonly version: string | null;
  /** Why doors do not work on this host. */
  readonly problem: string | null;
}

/** `publishing` of the tree's status. Present together with `doors`. */
export interface PublishingStatus {
  /** `publish-ports` without the ports of doors, by pattern, and by sandbox where that differs. Absent: none. */
  readonly allowed: Readonly<Record<string, readonly NumberRange[]>>;
  /** Those of these ports on which programs of the host listen, as `53/udp`. */
  readonly used: readonly string[];
  /** Why ports of the table are not published. */
  readonly problems: readonly string[];
}
