// Aborts repeatable requests that wait for a silent host. nginx has no setting for TCP_USER_TIMEOUT.
import { type KernelFile, openKernelFile } from '../instance/kernel-file.ts';
import { withNetlink } from '../netlink/socket.ts';
import { abortSocket, tcpSockets } from '../netlink/tcp-sockets.ts';
import { repeatableSource } from './api.ts';
import { contains, routerNetwork } from './networks.ts';

/** The first retransmission, after 0.2 s, switches to the short pause in time for the second one. */
const pausesMs = { atRest: 500, afterLoss: 200 } as const;
const afterLossMs = 5_000;
/** On a local network, the second timeout comes about 0.7 s after the request. A single lost packet causes only one. */
const leastTimeouts = 2;

function retransmissions(snmp: string): string | undefined {
  const [names = [], values = []] = (snmp.match(/^Tcp:.*/gm) ?? []).map((line) => line.split(' '));
  return values[names.indexOf('RetransSegs')];
}

function abortStalled(): void {
  withNetlink('sockets', (own) => {
    for (const socket of tcpSockets(own, 'connected', repeatableSource)) {
      if (socket.timeouts >= leastTimeouts && contains(routerNetwork, socket.peer.host)) abortSocket(own, socket);
    }
  });
}

/** Returns a function that switches the watch on or off. It lists sockets only after the host has retransmitted something. */
export function stalledWatch(warn: (message: string) => void): (isOn: boolean) => void {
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
        abortStalled();
      }
      timer = setTimeout(look, performance.now() - lossMs < afterLossMs ? pausesMs.afterLoss : pausesMs.atRest);
    } catch (error) {
      // The kernel lacks a feature. The next change of the doors tries again.
      warn((error as Error).message);
    }
  }

  return (isOn) => {
    if (!isOn) clearTimeout(timer);
    timer = isOn ? (timer ?? setTimeout(look, pausesMs.afterLoss)) : undefined;
  };
}
