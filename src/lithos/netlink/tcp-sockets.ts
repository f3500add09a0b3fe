// Lists and resets TCP sockets (sock_diag(7)). Each read of /proc/PID/net/tcp would walk all connections of the machine.
import { type Addr, addressText } from '../../base/address.ts';
import { flags, hostWord, ipv4Family, message, tcpProtocol, valueAt } from './message.ts';
import type { Netlink } from './socket.ts';

export interface TcpSocket {
  readonly local: Addr;
  readonly peer: Addr;
  readonly isIpv6Only: boolean;
  /** struct inet_diag_msg. */
  readonly raw: Buffer;
}

const ipv6Family = 10;
const types = { byFamily: 20, destroy: 21 } as const;
const states = { established: 1, synSent: 2, synReceived: 3, finWait1: 4, closeWait: 8, lastAck: 9, listen: 10 };
const { listen, ...sending } = states;
const masks = {
  listening: 1 << listen,
  /** This side has not closed, or has unacknowledged data. */
  connected: Object.values(sending).reduce((mask, state) => mask | (1 << state), 0),
};
const idBytes = 48;
const answerBytes = 72;
const ipv6OnlyAttribute = 11;

function request(family: number, mask: number, id: Buffer): Buffer {
  return Buffer.concat([Buffer.of(family, tcpProtocol, 0, 0), hostWord(mask), id]);
}

export function tcpSockets(netlink: Netlink, which: keyof typeof masks): readonly TcpSocket[] {
  return [ipv4Family, ipv6Family].flatMap((family) => {
    const asked = message(types.byFamily, flags.dump, request(family, masks[which], Buffer.alloc(idBytes)));
    return netlink.ask('list sockets (kernel module tcp_diag)', asked).map((raw) => ({
      local: { host: hostAt(raw, 8), port: raw.readUInt16BE(4) },
      peer: { host: hostAt(raw, 24), port: raw.readUInt16BE(6) },
      isIpv6Only: valueAt(raw.subarray(answerBytes), ipv6OnlyAttribute)[0] === 1,
      raw,
    }));
  });
}

function hostAt(raw: Buffer, at: number): string {
  return addressText(raw.subarray(at, at + (raw[0] === ipv4Family ? 4 : 16)));
}

/** The owner gets ECONNABORTED, and the peer a reset. */
export function abortSocket(netlink: Netlink, { raw }: TcpSocket): void {
  const asked = message(types.destroy, 0, request(raw.readUInt8(0), 0, raw.subarray(4, 4 + idBytes)));
  netlink.ask('abort a connection (CONFIG_INET_DIAG_DESTROY)', asked, ['ENOENT', 'ESTALE']);
}
