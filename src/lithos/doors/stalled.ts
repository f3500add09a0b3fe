// Aborts repeatable requests that wait for a silent host. nginx has no setting for TCP_USER_TIMEOUT.
import { type KernelFile, openKernelFile } from '../instance/kernel-file.ts';
import { withNetlink } from '../netlink/socket.ts';
import { abortSocket, isConnecting, type TcpSocket, tcpSockets } from '../netlink/tcp-sockets.ts';
import { type Door, repeatableSource } from './api.ts';
import { contains, routerNetwork } from './networks.ts';

/** The first retransmission, after 0.2 s, switches to the short pause in time for the second one. */
const pausesMs = { atRest: 500, afterLoss: 200 } as const;
const afterLossMs = 5_000;
/** On a local network, the second timeout comes about 0.7 s after the request. A single lost packet causes only one. */
const minTimeouts = 2;

function retransmissions(snmp: string): string | undefined {
  const [names = [], values = []] = (snmp.match(/^Tcp:.*/gm) ?? []).map((line) => line.split(' '));
  return values[names.indexOf('RetransSegs')];
}

/** `sleep` is that of the door to which the socket leads. */
export function isStalled(socket: TcpSocket, sleep: Door['sleep']): boolean {
  const { local, peer, timeouts } = socket;
  if (!contains(routerNetwork, peer.host) || sleep === 'allowed') return false;
  // The first retransmission of a SYN comes after the time that the router waits at other doors.
  if (sleep === 'suspended' && isConnecting(socket)) return timeouts > 0;
  return local.host === repeatableSource && timeouts >= minTimeouts;
}

export interface DoorWay {
  readonly port: number;
  readonly host: string;
}

/** The router would keep waiting for a sleeping instance on a lost host, although its successor is ready. */
export function abandonedWays(before: readonly Door[], after: readonly Door[]): readonly DoorWay[] {
  return before.flatMap(({ port, remote, sleep }) => {
    if (sleep !== 'allowed') return [];
    const kept = after.find((door) => door.port === port)?.remote ?? {};
    return Object.keys(remote).flatMap((host) => (kept[host] ? [] : { port, host }));
  });
}

/** The kernel of a host that hangs keeps its connections open, so their clients would wait forever. */
export function supersededWays(before: readonly Door[], after: readonly Door[]): readonly DoorWay[] {
  return after.flatMap(({ port, former = [] }) =>
    former.flatMap((host) =>
      before.some((door) => door.port === port && door.former?.includes(host)) ? [] : { port, host },
    ),
  );
}

function abortStalled(doors: readonly Door[]): void {
  const sleeps = new Map(doors.map(({ port, sleep }) => [port, sleep]));
  const source = doors.some(({ sleep }) => sleep === 'suspended') ? undefined : repeatableSource;
  withNetlink('sockets', (own) => {
    for (const socket of tcpSockets(own, 'connected', source)) {
      if (socket.timeouts > 0 && isStalled(socket, sleeps.get(socket.peer.port))) abortSocket(own, socket);
    }
  });
}

/**
 * Returns a function that sets the doors. The watch runs while one of them leads to another host, and lists sockets only
 * after this host has retransmitted something.
 */
export function stalledWatch(warn: (message: string) => void): (doors: readonly Door[]) => void {
  let doors: readonly Door[] = [];
  let snmp: KernelFile | null = null;
  let timer: NodeJS.Timeout | undefined;
  let last: string | undefined;
  let lossMs = Number.NEGATIVE_INFINITY;

  function look(): void {
    timer = undefined;
    try {
      snmp ??= openKernelFile('/proc/net/snmp');
      if (snmp === null) throw new Error('/proc/net/snmp cannot be read');
      const before = last;
      last = retransmissions(snmp.read());
      if (last !== before) {
        lossMs = performance.now();
        abortStalled(doors);
      }
      timer = setTimeout(look, performance.now() - lossMs < afterLossMs ? pausesMs.afterLoss : pausesMs.atRest);
    } catch (error) {
      // The kernel lacks a feature. The next change of the doors tries again.
      warn((error as Error).message);
    }
  }

  return (next) => {
    doors = next;
    const isOn = doors.some(({ remote }) => Object.keys(remote).length > 0);
    if (!isOn) clearTimeout(timer);
    timer = isOn ? (timer ?? setTimeout(look, pausesMs.afterLoss)) : undefined;
  };
}
