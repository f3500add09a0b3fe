// Watches and tests VRRP beside keepalived. Each raw socket gets its own copy of a packet, so keepalived misses none.
import { writeSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { containerAddon, isFailure, type VrrpPacket } from '../../native/container.ts';
import { BadRequest } from '../tree/bad-request.ts';
import type { FloatingTable, VrrpCount, VrrpProbe } from './api.ts';
import { linkOf } from './links.ts';

/** An advertisement of version 2 for the virtual router 0. No router can have that id, so keepalived ignores it. */
const probePacket = Buffer.from('210000000001defe0000000000000000', 'hex');
const idleMs = 10_000;
/** A holder advertises each second. */
const rememberMs = 5_000;
/** These limit what a flood can cost. */
const [maxPackets, maxStrangers] = [256, 32];

function open(own: string, peer?: string): number {
  const link = linkOf(networkInterfaces(), own);
  if (link === null) throw new BadRequest(`no interface has the address ${own}`, 409);
  const fd = containerAddon().openVrrp(link, own, peer);
  if (isFailure(fd)) throw new BadRequest(fd.message, 409);
  return fd;
}

function waitingPackets(fd: number): readonly VrrpPacket[] {
  const packets: VrrpPacket[] = [];
  while (packets.length < maxPackets) {
    const packet = containerAddon().receiveVrrp(fd);
    if (packet === null) break;
    packets.push(packet);
  }
  return packets;
}

/** The socket for a peer lasts from the first request until none has come for a while. */
export function vrrpProber(): (probe: VrrpProbe) => VrrpCount {
  const sockets = new Map<string, { readonly fd: number; readonly timer: NodeJS.Timeout; received: number }>();
  return ({ own, peer, sends }) => {
    const key = `${own} ${peer}`;
    let socket = sockets.get(key);
    if (socket === undefined) {
      const fd = open(own, peer);
      const close = (): void => {
        sockets.delete(key);
        containerAddon().closeFd(fd);
      };
      socket = { fd, timer: setTimeout(close, idleMs).unref(), received: 0 };
      sockets.set(key, socket);
    }
    socket.timer.refresh();
    socket.received += waitingPackets(socket.fd).length;
    try {
      if (sends) writeSync(socket.fd, probePacket);
    } catch {
      // The firewall of this host has refused the packet. The peer then counts none, which is the result of the test.
    }
    return { received: socket.received };
  };
}

export interface StrangerWatch {
  /** Reads what has arrived since the last call. Null ends the watch. */
  follow(table: FloatingTable | null): void;
  /** By floating address: the machines that advertise it and are no peers. */
  strangers(): Readonly<Record<string, readonly string[]>>;
}

/** keepalived ignores such a machine, which still answers ARP and calls its hook. So somebody must switch it off. */
export function strangerWatch(): StrangerWatch {
  let socket: { readonly fd: number; readonly place: string } | null = null;
  const heard = new Map<string, { readonly ip: string; readonly from: string; readonly atMs: number }>();
  return {
    follow(table) {
      const link = table && linkOf(networkInterfaces(), table.own);
      const place = link && `${link} ${table?.own}`;
      if (socket !== null && socket.place !== place) {
        containerAddon().closeFd(socket.fd);
        socket = null;
      }
      if (table === null || link === null || place === null) return heard.clear();
      if (socket === null) {
        const fd = containerAddon().openVrrp(link, table.own);
        // keepalived needs the same socket, and its failure is reported.
        if (isFailure(fd)) return heard.clear();
        socket = { fd, place };
      }
      const atMs = performance.now();
      for (const [key, each] of heard)
        if (atMs - each.atMs > rememberMs || table.peers.includes(each.from)) heard.delete(key);
      for (const { from, id } of waitingPackets(socket.fd)) {
        const ip = table.addresses.find((each) => each.id === id)?.ip;
        if (ip !== undefined && !table.peers.includes(from) && heard.size < maxStrangers)
          heard.set(`${ip} ${from}`, { ip, from, atMs });
      }
    },
    strangers() {
      const found: Record<string, readonly string[]> = {};
      for (const { ip, from } of heard.values()) found[ip] = [...(found[ip] ?? []), from];
      return found;
    },
  };
}
