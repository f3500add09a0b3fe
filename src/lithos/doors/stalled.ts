// Aborts repeatable requests that wait for a silent host. nginx has no setting for TCP_USER_TIMEOUT.
import { readFileSync } from 'node:fs';
import { withNetlink } from '../netlink/socket.ts';
import { abortSocket, tcpSockets } from '../netlink/tcp-sockets.ts';
import { repeatableSource } from './api.ts';
import { contains, routerNetwork } from './networks.ts';

const stalledLookMs = 200;
/** On a local network, the second timeout comes about 0.7 s after the request. A single lost packet causes only one. */
const leastTimeouts = 2;

function retransmissions(): string | undefined {
  const [names = [], values = []] = readFileSync('/proc/net/snmp', 'latin1')
    .split('\n')
    .filter((line) => line.startsWith('Tcp:'))
    .map((line) => line.split(' '));
  return values[names.indexOf('RetransSegs')];
}

/** Returns a function to call every `stalledLookMs`. It lists sockets only after the host has retransmitted something. */
function stalledAborter(): () => void {
  let last: string | undefined;
  return () => {
    const before = last;
    last = retransmissions();
    if (last === before) return;
    withNetlink('sockets', (own) => {
      for (const socket of tcpSockets(own, 'connected', repeatableSource)) {
        if (socket.timeouts >= leastTimeouts && contains(routerNetwork, socket.peer.host)) abortSocket(own, socket);
      }
    });
  };
}

/** Returns a function that switches the watch on or off. */
export function stalledWatch(warn: (message: string) => void): (isOn: boolean) => void {
  const abortStalled = stalledAborter();
  let timer: NodeJS.Timeout | undefined;
  return (isOn) => {
    clearInterval(timer);
    if (!isOn) return;
    timer = setInterval(() => {
      try {
        abortStalled();
      } catch (error) {
        // The kernel lacks a feature. The next change of the doors tries again.
        clearInterval(timer);
        warn((error as Error).message);
      }
    }, stalledLookMs);
  };
}
