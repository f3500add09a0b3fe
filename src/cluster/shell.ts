import { splitAddr } from '../base/address.ts';
import type { Env } from '../base/env.ts';
import { errorText } from '../base/error-text.ts';
import { version } from '../base/version.ts';
import { createClearText, lacksEncryption } from './clear-text.ts';
import { type ElectionConfig, election } from './election/config.ts';
import { stillRemembered } from './election/quorum.ts';
import type { Forgotten } from './forgotten.ts';
import { addressesOf } from './gossip/addresses.ts';
import { type GossipConfig, lan } from './gossip/config.ts';
import { isLive } from './gossip/edit.ts';
import { type Leadership, leadershipOf } from './leadership.ts';
import type { ScheduleStamp } from './member.ts';
import { openMemory } from './memory.ts';
import { type NodeEvent, nodeWakeMs, startNode, stepNode } from './node.ts';
import {
  advertising,
  type InterfaceAddress,
  isWildcardAddr,
  type OwnAddresses,
  ownAddresses,
  systemAddresses,
} from './own-addresses.ts';
import type { Packet } from './packet.ts';
import { type PacketCounts, packetCounter, type Refusal } from './packet-counts.ts';
import { createReplayGuard } from './replay.ts';
import { createTimeline, type RoleChange } from './timeline.ts';
import { createTwins, type Twin } from './twins.ts';
import { openUdp } from './udp.ts';
import {
  type ElectionView,
  type EncryptionView,
  electionView,
  encryptionView,
  type GossipView,
  gossipView,
  type Member,
  memberOf,
  type PeerView,
  peerView,
} from './views.ts';
import { createSeal } from './wire/authenticate.ts';
import { isNodeId, roomForAddrs, type Text, textProblem } from './wire/bounds.ts';
import { decode } from './wire/decode.ts';
import { encode } from './wire/encode.ts';
import { datacenterHash } from './wire/envelope.ts';
import { split } from './wire/split.ts';

/** Time and randomness. Tests replace them. */
export interface Clock {
  /** Milliseconds on a monotonic clock. */
  nowMs(): number;
  /** Milliseconds since the epoch. */
  wallMs(): number;
  /** Uniform in [0, 1). */
  random(): number;
}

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
  /** As in clear-text.ts. Absent: a node with a key sends no clear text. */
  readonly isOld?: ((addr: string) => Promise<boolean>) | undefined;
  /** "ip:port" of nodes through which to join. */
  readonly join: readonly string[];
  readonly allowMinority: boolean;
  /** Folder for data that must survive a restart (memory.ts). It is created if missing. Null: nothing is stored. */
  readonly storageDir: string | null;
  /** Writes a log line. Each kind of line is logged at most once a minute, so that other hosts cannot fill the log. */
  readonly log: (line: string) => void;
  readonly clock?: Clock;
  /** Overrides the timing; for tests. */
  readonly election?: Partial<ElectionConfig>;
  readonly gossip?: Partial<GossipConfig>;
}

/**
 * A node of a cluster. Implements `Peers` of src/verwalter/ports.ts and `ClusterView` of src/cantal/remote/by-host.ts.
 */
export interface Cluster {
  /** The current values: `addr` can change with the host's addresses. */
  readonly self: { readonly id: string; readonly addr: string; readonly hostname: string; readonly name: string };
  /** The other nodes, including dead ones that gossip has not forgotten yet. */
  members(): readonly Member[];
  leadership(): Leadership;
  /**
   * Calls the listener after changes to the membership, the leader or the stamp of a node, once per turn of the event
   * loop. Returns a function that ends this.
   */
  onChange(listener: () => void): () => void;
  /** Sets what this node reports of itself. Throws a RangeError if it does not fit into a packet. */
  announce(own: { readonly schedule: ScheduleStamp | null; readonly errors: number }): void;
  /** Reports the duration of a finished scan to the other nodes. */
  scanned(tookMs: number): void;
  /** Sets whether this node holds connections to the others for queries about the whole cluster. */
  announceRemote(on: boolean): void;
  /** Packets from data centres with other names are dropped. Null: all are accepted. */
  setDatacenter(name: string | null): void;
  /** Sets the field `sync` of this node's record. */
  announceSync(sync: string | null): void;
  /** False: this node could not do a leader's work. It steps down if it leads, and does not lead until this is true. */
  mayLead(allowed: boolean): void;
  /**
   * Tries to reach "ip:port" a few times. Returns what is wrong with the address, or null. Null does not mean that the
   * host was reached.
   */
  addHost(addr: string): string | null;
  /** Sets which nodes were removed from the cluster. They disappear from members(); this node may be one of them. */
  forget(forgotten: Forgotten): void;
  /**
   * Calls the listener with the address of a node that does not know which nodes were removed, such as a removed node
   * that came back. It is called for each of its packets.
   */
  onOutdated(listener: (addr: string) => void): void;
  /** For /status. Other nodes conclude from its presence that this one reads encrypted packets. */
  encryption(): EncryptionView;
  peerViews(): readonly PeerView[];
  gossipView(): GossipView & { readonly packets: PacketCounts };
  /** The same counts as in gossipView(), without building the whole view. */
  packets(): PacketCounts;
  electionView(): ElectionView & {
    readonly last_stable_timestamp: number | null;
    readonly timeline: readonly RoleChange[];
    /** Machines with the same id, which is a configuration error. */
    readonly twins: readonly Twin[];
  };
  /** Stops at once without telling the others, who notice as after a crash. Resolves when the socket is closed. */
  stop(): Promise<void>;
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

const systemClock: Clock = {
  nowMs: () => performance.now(),
  wallMs: () => Date.now(),
  random: () => Math.random(),
};

/** A changing cluster has several updates a second, so the file is written only after a pause. */
const rememberAfterMs = 2_000;
const sayAgainAfterMs = 60_000;
const interfacesEveryMs = 10_000;
/** With a larger clock difference, the scheduler may merge schedules in the wrong order. */
const maxSkewMs = 1_000;
/**
 * NTP adjusts the clock by less than this between two checks. A larger change is a jump, after which times are reported
 * by the new clock.
 */
const wallJumpMs = 500;

/** Rejects with a UdpBindError (udp.ts) or a ClusterOptionError. */
export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const { machineId: id, hostname, name, log } = options;
  checkOptions(options);
  const clock = options.clock ?? systemClock;
  const memory = await openMemory(options.storageDir, clock.wallMs(), log);
  const seal = createSeal(options.clusterName, options.keys);
  const replays = createReplayGuard();
  const counter = packetCounter();
  const say = sayRarely(clock, log);
  const timeline = createTimeline();
  const twins = createTwins();
  const listeners = new Set<() => void>();
  const outdatedListeners = new Set<(addr: string) => void>();
  let stopped = false;
  let sequence = 0;
  let datacenter = options.datacenter === undefined ? undefined : datacenterHash(options.datacenter);
  let timer: NodeJS.Timeout | undefined;
  let rememberTimer: NodeJS.Timeout | undefined;
  let notifying = false;
  const startedMs = clock.nowMs();
  let epochMs = clock.wallMs() - clock.nowMs();

  const udp = await openUdp({
    host: options.host,
    port: options.port,
    receive: (bytes, addr) => receive(bytes, addr),
    failed: (code) => {
      counter.socketFailed(code);
      say(`socket ${code}`, `UDP ${options.host}:${options.port}: ${code}`);
    },
  });
  const { isOld } = options;
  const clearText =
    isOld === undefined
      ? null
      : createClearText({
          isOld,
          resend: (addr, body) => transmit(addr, seal.sign(body)),
          failed(addr, error) {
            if (stopped || !oldAddrs.has(addr)) return;
            say(`old ${addr}`, `${addr} needs gossip in clear text, but does not confirm that: ${errorText(error)}`);
          },
          nowMs: clock.nowMs,
        });
  /** The addresses of living nodes that are old according to their records. */
  let oldAddrs: ReadonlySet<string> = new Set();
  const interfaces = options.interfaces ?? systemAddresses;
  const whereWeAre = (): OwnAddresses => {
    const max = roomForAddrs(hostname, name);
    const own = ownAddresses(udp.addr, interfaces(), max);
    return options.advertise === undefined ? own : advertising(options.advertise, own, max);
  };
  const env = (): Env => ({ nowMs: clock.nowMs(), wallMs: clock.wallMs(), random: clock.random });
  let state = startNode(
    {
      self: { id, hostname, name, version, ...whereWeAre() },
      life: memory.life,
      seeds: options.join,
      gossip: { ...lan, ...options.gossip },
      election: {
        ...election,
        ...options.election,
        allowMinority: options.allowMinority,
        remembered: memory.others,
        rememberedIds: memory.ids,
      },
    },
    env(),
  );

  function step(event: NodeEvent): void {
    if (stopped) return;
    const result = stepNode(state, event, env());
    state = result.state;
    timeline.note(id, leadershipOf(state.election), clock.wallMs());
    for (const effect of result.effects) {
      switch (effect.kind) {
        case 'send':
          send(effect.addr, effect.packet);
          break;
        case 'changed':
          changed();
          break;
        case 'unknown-sender':
          counter.refused('unknown-sender');
          break;
        case 'outdated':
          for (const listener of outdatedListeners) listener(effect.addr);
          break;
        case 'renamed':
          say(`name ${effect.id}`, `${effect.id}, known as ${effect.from}, now calls itself ${effect.to}`);
          break;
        default:
          effect satisfies never;
      }
    }
    clearTimeout(timer);
    // Timers count whole milliseconds. One that fires early would cause a step without effect, and another wake-up.
    timer = setTimeout(step, Math.max(0, Math.ceil(nodeWakeMs(state) - clock.nowMs()) + 1), { kind: 'tick' });
  }

  function send(addr: string, packet: Packet): void {
    sequence += 1;
    const encoded = encode({ sender: id, life: memory.life, counter: sequence, datacenter, packet });
    if (encoded.kind === 'too-long') {
      const parts = split(packet);
      if (parts === null) throw new RangeError(`a ${packet.message.kind} of ${encoded.bytes} bytes cannot be split`);
      for (const part of parts) send(addr, part);
      return;
    }
    // An old node ignores the first attempt to join it, as it is encrypted.
    if (oldAddrs.has(addr) || (state.gossip.joins.get(addr)?.attempts ?? 0) > 1) clearText?.suspect(addr);
    const { body } = encoded;
    transmit(addr, clearText?.isNeeded(addr, body) ? seal.sign(body) : seal.seal(body));
  }

  function transmit(addr: string, datagram: Uint8Array): void {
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
      if (life !== memory.life) twins.seen(id, addr, clock.nowMs());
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
      const known = state.gossip.peers.get(sender);
      if (verdict === 'earlier-life' && known !== undefined && !addressesOf(known).includes(addr)) {
        twins.seen(sender, addr, clock.nowMs());
      }
      refuse(verdict, addr, sender);
      return;
    }
    if (opened.isEncrypted) clearText?.encrypts(addr);
    else clearText?.suspect(addr);
    step({ kind: 'packet', from: sender, addr, packet });
    const skewMs = state.gossip.peers.get(sender)?.skewMs ?? 0;
    if (Math.abs(skewMs) > maxSkewMs) {
      const seconds = (Math.abs(skewMs) / 1_000).toFixed(1);
      say(`skew ${sender}`, `the clock of ${addr} is ${seconds} s ${skewMs > 0 ? 'ahead of' : 'behind'} ours`);
    }
  }

  function refuse(reason: Refusal, addr: string, detail: string | null): void {
    counter.refused(reason);
    const why = refusalLine(reason);
    if (why !== null) say(reason, `packet from ${addr} dropped: ${why}${detail === null ? '' : ` (${detail})`}`);
  }

  function changed(): void {
    rememberTimer ??= setTimeout(remember, rememberAfterMs);
    if (notifying) return;
    notifying = true;
    // Called later, because a listener may call announce(), which starts another step.
    queueMicrotask(() => {
      notifying = false;
      if (stopped) return;
      const old = [...state.gossip.peers.values()].filter(
        (peer) => isLive(peer) && lacksEncryption(peer.record.version),
      );
      oldAddrs = new Set(old.map(({ addr }) => addr));
      for (const listener of [...listeners]) listener();
    });
  }

  function remember(): Promise<void> {
    clearTimeout(rememberTimer);
    rememberTimer = undefined;
    const peers = [...state.gossip.peers.values()];
    // First addresses come first, so that a truncated list still has every node.
    const others = peers.flatMap((peer) => addressesOf(peer).slice(1));
    // Until this node has met the nodes of its former life, the stored number is still the best one.
    const known = state.gossip.peers.size;
    const { config, forgotten } = state.election;
    if (known < stillRemembered(config, forgotten.ids) && clock.nowMs() - startedMs < config.rememberedMs)
      return Promise.resolve();
    const addrs = new Set([...peers.map(({ addr }) => addr), ...others]);
    return memory.remember([...addrs], known, [...state.gossip.peers.keys()]);
  }

  function epoch(): number {
    const current = clock.wallMs() - clock.nowMs();
    if (Math.abs(current - epochMs) > wallJumpMs) epochMs = current;
    return epochMs;
  }

  step({ kind: 'tick' });
  for (const addr of memory.peers) step({ kind: 'add-host', addr });
  const readdress = isWildcardAddr(udp.addr)
    ? setInterval(
        () => step({ kind: 'addresses', ...whereWeAre() }),
        options.interfacesEveryMs ?? interfacesEveryMs,
      ).unref()
    : undefined;

  return {
    get self() {
      return { id, addr: state.gossip.self.addr, hostname, name };
    },
    members: () => [...state.gossip.peers.values()].map((peer) => memberOf(peer, epoch())),
    leadership: () => leadershipOf(state.election),
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    announce({ schedule, errors }) {
      checkStamp(schedule);
      step({ kind: 'announce', schedule, errors: Math.min(0xffff_ffff, Math.max(0, Math.trunc(errors) || 0)) });
    },
    scanned(tookMs) {
      step({ kind: 'scanned', tookMs });
    },
    announceRemote: (on) => step({ kind: 'remote', on }),
    setDatacenter(name) {
      datacenter = name === null ? undefined : datacenterHash(name);
    },
    announceSync: (sync) => step({ kind: 'sync', sync }),
    mayLead: (allowed) => step({ kind: 'willing', willing: allowed }),
    addHost(addr) {
      if (splitAddr(addr) === null) return 'no IP:PORT';
      step({ kind: 'add-host', addr });
      return null;
    },
    forget: (forgotten) => step({ kind: 'forgotten', forgotten }),
    onOutdated: (listener) => void outdatedListeners.add(listener),
    encryption: () => encryptionView(state.gossip, options.keys.length > 0, clearText?.addresses() ?? []),
    peerViews() {
      const nowMs = clock.nowMs();
      return [...state.gossip.peers.values()].map((peer) => peerView(peer, state.gossip, nowMs, epoch()));
    },
    gossipView: () => ({ ...gossipView(state, clock.nowMs()), packets: counter.view() }),
    packets: () => counter.view(),
    electionView() {
      const wallMs = clock.wallMs();
      // Health checks call this each second. In Node.js 20 a spread would create new hidden classes at each call.
      return Object.assign(electionView(state, clock.nowMs(), wallMs), {
        last_stable_timestamp: timeline.lastStableMs(wallMs),
        timeline: timeline.changes(),
        twins: twins.now(env()),
      });
    },
    async stop() {
      if (stopped) return;
      stopped = true;
      clearTimeout(timer);
      clearInterval(readdress);
      await Promise.all([udp.close(), rememberTimer === undefined ? null : remember()]);
    },
  };
}

function checkOptions(options: ClusterOptions): void {
  if (!isNodeId(options.machineId)) throw new ClusterOptionError('machineId', 'not 32 hex digits');
  for (const option of ['hostname', 'name'] satisfies Text[]) {
    const problem = textProblem(option, options[option]);
    if (problem !== null) throw new ClusterOptionError(option, problem);
  }
  for (const addr of options.join) {
    if (splitAddr(addr) === null) throw new ClusterOptionError('join', `${addr} is not IP:PORT`);
  }
}

function checkStamp(schedule: ScheduleStamp | null): void {
  if (schedule === null) return;
  const problem = textProblem('hash', schedule.hash);
  if (problem !== null) throw new RangeError(`schedule.hash: ${problem}`);
  if (!isNodeId(schedule.origin)) throw new RangeError('schedule.origin: not 32 hex digits');
  if (!Number.isFinite(schedule.timestamp)) throw new RangeError('schedule.timestamp: no time');
}

/** Returns null for invalid packets, which are only counted. */
function refusalLine(reason: Refusal): string | null {
  switch (reason) {
    case 'mac':
      return 'signed with another key, or damaged';
    case 'other-cluster':
      return 'of a cluster with another name';
    case 'other-datacenter':
      return 'of another data centre: link data centres with stellwerk link instead of joining them';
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

function sayRarely(clock: Clock, log: (line: string) => void): (key: string, line: string) => void {
  const saidMs = new Map<string, number>();
  return (key, line) => {
    const nowMs = clock.nowMs();
    if (nowMs - (saidMs.get(key) ?? Number.NEGATIVE_INFINITY) < sayAgainAfterMs) return;
    saidMs.set(key, nowMs);
    log(line);
  };
}
