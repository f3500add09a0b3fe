import type { StepClock } from '../base/clock.ts';
import { addressesOf } from './gossip/addresses.ts';
import type { GossipState } from './gossip/state.ts';
import type { NodeEvent } from './node.ts';
import type { ClusterOptions } from './options.ts';
import type { Packet } from './packet.ts';
import { type PacketRefusal, packetCounter } from './packet-counts.ts';
import { createReplayGuard } from './replay.ts';
import { createTwins } from './twins.ts';
import { openUdp } from './udp.ts';
import { createSeal } from './wire/authenticate.ts';
import { decode } from './wire/decode.ts';
import { encode } from './wire/encode.ts';
import { datacenterHash } from './wire/envelope.ts';
import { split } from './wire/split.ts';

export interface TransportOptions
  extends Pick<ClusterOptions, 'host' | 'port' | 'machineId' | 'clusterName' | 'datacenter' | 'keys'> {
  /** Counts the starts of this node. */
  readonly life: number;
  readonly clock: StepClock;
  /** Logs a line, unless one with this key was logged recently. */
  readonly say: (key: string, line: string) => void;
  readonly gossip: () => GossipState;
  readonly deliver: (event: NodeEvent) => void;
}

export type Transport = Awaited<ReturnType<typeof openTransport>>;

/** With a larger clock difference, the scheduler may merge schedules in the wrong order. */
const maxSkewMs = 1_000;

/** Rejects with a UdpBindError. */
export async function openTransport(options: TransportOptions) {
  const { machineId: id, life: ownLife, clock, say, gossip } = options;
  const seal = createSeal(options.clusterName, options.keys);
  const replays = createReplayGuard();
  const counter = packetCounter();
  const twins = createTwins();
  let sequence = 0;
  let datacenter = options.datacenter === undefined ? undefined : datacenterHash(options.datacenter);

  const udp = await openUdp({
    host: options.host,
    port: options.port,
    receive: (bytes, addr) => receive(bytes, addr),
    failed: (code) => {
      counter.socketFailed(code);
      say(`socket ${code}`, `UDP ${options.host}:${options.port}: ${code}`);
    },
  });

  function send(addr: string, packet: Packet): void {
    sequence += 1;
    const encoded = encode({ sender: id, life: ownLife, counter: sequence, datacenter, packet });
    if (encoded.kind === 'too-long') {
      const parts = split(packet);
      if (parts === null) throw new RangeError(`a ${packet.message.kind} of ${encoded.bytes} bytes cannot be split`);
      for (const part of parts) send(addr, part);
      return;
    }
    const datagram = seal.seal(encoded.body);
    counter.sent(datagram.length);
    udp.send(addr, datagram, (code) => {
      counter.sendFailed(code);
      say(`send ${code}`, `cannot send to ${addr}: ${code}`);
    });
  }

  function receive(bytes: Uint8Array, addr: string): void {
    counter.received(bytes.length);
    const opened = seal.open(bytes);
    if (opened.kind === 'refused') {
      refuse(opened.reason, addr, null);
      return;
    }
    const decoded = decode(opened.body);
    if (decoded.kind === 'refused') {
      refuse('damaged', addr, `${decoded.field}: ${decoded.reason}`);
      return;
    }
    const { sender, life, counter: number, packet } = decoded.envelope;
    if (sender === id) {
      // A node that is told to join by its own address receives its own packets. These do not come from another
      // machine.
      if (life !== ownLife) twins.seen(id, addr, clock.nowMs());
      refuse('own-id', addr, null);
      return;
    }
    if (datacenter !== undefined && (decoded.envelope.datacenter ?? datacenter) !== datacenter) {
      refuse('other-datacenter', addr, null);
      return;
    }
    const verdict = replays.check(sender, life, number, clock.nowMs());
    if (verdict !== 'new') {
      // Two processes with the same id keep sending from two addresses. A restarted machine sends from one.
      const known = gossip().peers.get(sender);
      if (verdict === 'earlier-life' && known !== undefined && !addressesOf(known).includes(addr)) {
        twins.seen(sender, addr, clock.nowMs());
      }
      refuse(verdict, addr, sender);
      return;
    }
    options.deliver({ kind: 'packet', from: sender, addr, packet });
    const skewMs = gossip().peers.get(sender)?.skewMs ?? 0;
    if (Math.abs(skewMs) > maxSkewMs) {
      const seconds = (Math.abs(skewMs) / 1_000).toFixed(1);
      say(`skew ${sender}`, `the clock of ${addr} is ${seconds} s ${skewMs > 0 ? 'ahead of' : 'behind'} ours`);
    }
  }

  function refuse(reason: PacketRefusal, addr: string, detail: string | null): void {
    counter.refused(reason);
    const why = refusalLine(reason);
    if (why !== null) say(reason, `packet from ${addr} dropped: ${why}${detail === null ? '' : ` (${detail})`}`);
  }

  return {
    addr: udp.addr,
    send,
    counter,
    twins,
    setDatacenter(name: string | null): void {
      datacenter = name === null ? undefined : datacenterHash(name);
    },
    close: (): Promise<void> => udp.close(),
  };
}

/** Returns null for invalid packets, which are only counted. */
function refusalLine(reason: PacketRefusal): string | null {
  switch (reason) {
    case 'mac':
      return 'signed with another key, or damaged';
    case 'other-cluster':
      return 'of a cluster with another name';
    case 'other-datacenter':
      return 'of another data centre: link data centres with stellwerk sites instead of joining them';
    case 'unknown-format':
      return 'of another version of the packet format';
    case 'damaged':
      return 'signed with our key, but unreadable';
    case 'own-id':
      return 'it has this machine’s id: each machine needs its own (/etc/machine-id)';
    case 'earlier-life':
      return 'from an earlier start of its sender: it was replayed, two machines have the same id, or a clock was set back';
    case 'too-short':
    case 'too-long':
    case 'not-ours':
    case 'replayed':
    case 'unknown-sender':
      return null;
    default:
      return reason satisfies never;
  }
}
