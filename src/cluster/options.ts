import { splitAddr } from '../base/address.ts';
import type { StepClock } from '../base/clock.ts';
import type { ElectionConfig } from './election/config.ts';
import type { GossipConfig } from './gossip/config.ts';
import type { InterfaceAddress } from './own-addresses.ts';
import { isNodeId, type Text, textProblem } from './wire/bounds.ts';

export interface ClusterOptions {
  /** The address on which this node listens; 0.0.0.0 and `::` mean all addresses of the host. */
  readonly host: string;
  /** The IP address at which other nodes reach this one through a 1:1 NAT. */
  readonly advertise?: string | undefined;
  /** Returns all addresses of this host; called regularly. Default: node:os. */
  readonly interfaces?: () => readonly InterfaceAddress[];
  /** How often the host's addresses are checked; default 10 s. */
  readonly interfacesEveryMs?: number;
  /** The port for UDP, and for HTTP on the other nodes. 0: any free port, for tests. */
  readonly port: number;
  /** 32 hex digits, unique for each machine. */
  readonly machineId: string;
  /** Short host name, used as key in schedules. */
  readonly hostname: string;
  readonly name: string;
  /** Packets of clusters with other names are dropped. */
  readonly clusterName: string;
  /** The initial name for setDatacenter(). */
  readonly datacenter?: string | undefined;
  /** The first key encrypts, all keys are accepted. Without a key, anybody can read the packets and join. */
  readonly keys: readonly Uint8Array[];
  /** "ip:port" of nodes through which to join. */
  readonly join: readonly string[];
  readonly allowMinority: boolean;
  /** Folder for data that must survive a restart (memory.ts). It is created if missing. Null: nothing is stored. */
  readonly storageDir: string | null;
  /** Writes a log line. Each kind of line is logged at most once a minute, so that other hosts cannot fill the log. */
  readonly log: (line: string) => void;
  readonly clock?: StepClock;
  /** Overrides the timing; for tests. */
  readonly election?: Partial<ElectionConfig>;
  readonly gossip?: Partial<GossipConfig>;
}

/** The host name or the id cannot be sent in a packet. */
export class ClusterOptionError extends Error {
  readonly option: string;

  constructor(option: string, reason: string) {
    super(`${option}: ${reason}`);
    this.name = 'ClusterOptionError';
    this.option = option;
  }
}

export function checkOptions(options: ClusterOptions): void {
  if (!isNodeId(options.machineId)) throw new ClusterOptionError('machineId', 'not 32 hex digits');
  for (const option of ['hostname', 'name'] satisfies Text[]) {
    const problem = textProblem(option, options[option]);
    if (problem !== null) throw new ClusterOptionError(option, problem);
  }
  for (const addr of options.join) {
    if (splitAddr(addr) === null) throw new ClusterOptionError('join', `${addr} is not IP:PORT`);
  }
}
