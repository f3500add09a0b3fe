import { splitAddr } from '../base/address.ts';
import { type StepClock, systemClock } from '../base/clock.ts';
import type { Env } from '../base/env.ts';
import { version } from '../base/version.ts';
import { election } from './election/config.ts';
import type { Forgotten } from './forgotten.ts';
import { lan } from './gossip/config.ts';
import { type Leadership, leadershipOf } from './leadership.ts';
import type { Announcement, ScheduleStamp } from './member.ts';
import { openMemory } from './memory.ts';
import { type NodeEvent, nodeSleepsUntilMs, startNode, stepNode } from './node.ts';
import { type ClusterOptions, checkOptions } from './options.ts';
import { advertising, isWildcardAddr, type OwnAddresses, ownAddresses, systemAddresses } from './own-addresses.ts';
import type { PacketCounts } from './packet-counts.ts';
import { peerRememberer } from './remember-peers.ts';
import { createTimeline, type RoleChange } from './timeline.ts';
import { openTransport } from './transport.ts';
import type { Twin } from './twins.ts';
import {
  type ElectionView,
  electionView,
  type GossipView,
  gossipView,
  type Member,
  memberOf,
  type PeerView,
  peerView,
} from './views.ts';
import { isNodeId, roomForAddrs, textProblem } from './wire/bounds.ts';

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
  announce(own: Announcement): void;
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
  isForgotten(id: string): boolean;
  /** Sets the rule by which this node ignores the candidacy of another, from the version of that one. */
  barCandidates(isBarred: (version: string) => boolean): void;
  /**
   * Calls the listener with the address of a node that does not know which nodes were removed, such as a removed node
   * that came back. It is called for each of its packets.
   */
  onOutdated(listener: (addr: string) => void): void;
  /** For /status. False: this node has no cluster key, so all its packets are readable. */
  encryption(): { readonly encrypted: boolean };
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

const sayAgainAfterMs = 60_000;
const interfacesEveryMs = 10_000;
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
  const say = sayRarely(clock, log);
  const timeline = createTimeline();
  const epoch = steadyEpoch(clock);
  const remembering = peerRememberer(memory, () => state, clock);
  const transport = await openTransport({
    ...options,
    life: memory.life,
    clock,
    say,
    gossip: () => state.gossip,
    deliver: (event) => (isBarredCandidacy(event) ? undefined : step(event)),
  });
  const listeners = new Set<() => void>();
  const outdatedListeners = new Set<(addr: string) => void>();
  let stopped = false;
  let timer: NodeJS.Timeout | undefined;
  let notifying = false;
  let isBarred = (_version: string): boolean => false;

  const interfaces = options.interfaces ?? systemAddresses;
  const whereWeAre = (): OwnAddresses => {
    const max = roomForAddrs(hostname, name);
    const own = ownAddresses(transport.addr, interfaces(), max);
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
          transport.send(effect.addr, effect.packet);
          break;
        case 'changed':
          changed();
          break;
        case 'unknown-sender':
          transport.counter.refused('unknown-sender');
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
    const nowMs = clock.nowMs();
    // Timers count whole milliseconds. One that fires early would cause a step without effect, and another wake-up.
    timer = setTimeout(step, Math.max(0, Math.ceil(nodeSleepsUntilMs(state, nowMs) - nowMs) + 1), { kind: 'tick' });
  }

  /** Each election begins with a pre-vote, which a node cannot win without answers. */
  function isBarredCandidacy(event: NodeEvent): boolean {
    if (event.kind !== 'packet' || event.packet.channel !== 'election' || event.packet.message.kind !== 'ask')
      return false;
    return isBarred(state.gossip.peers.get(event.from)?.record.version ?? '');
  }

  function changed(): void {
    remembering.soon();
    if (notifying) return;
    notifying = true;
    // Called later, because a listener may call announce(), which starts another step.
    queueMicrotask(() => {
      notifying = false;
      if (stopped) return;
      for (const listener of [...listeners]) listener();
    });
  }

  step({ kind: 'tick' });
  for (const addr of memory.peers) step({ kind: 'add-host', addr });
  const readdress = isWildcardAddr(transport.addr)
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
    announce({ schedule, errors, trouble }) {
      checkStamp(schedule);
      step({
        kind: 'announce',
        schedule,
        trouble,
        errors: Math.min(0xffff_ffff, Math.max(0, Math.trunc(errors) || 0)),
      });
    },
    scanned(tookMs) {
      step({ kind: 'scanned', tookMs });
    },
    announceRemote: (on) => step({ kind: 'remote', on }),
    setDatacenter: transport.setDatacenter,
    announceSync: (sync) => step({ kind: 'sync', sync }),
    mayLead: (allowed) => step({ kind: 'willing', willing: allowed }),
    addHost(addr) {
      if (splitAddr(addr) === null) return 'no IP:PORT';
      step({ kind: 'add-host', addr });
      return null;
    },
    forget: (forgotten) => step({ kind: 'forgotten', forgotten }),
    isForgotten: (other) => state.gossip.forgotten.has(other),
    barCandidates(rule) {
      isBarred = rule;
    },
    onOutdated: (listener) => void outdatedListeners.add(listener),
    encryption: () => ({ encrypted: options.keys.length > 0 }),
    peerViews() {
      const nowMs = clock.nowMs();
      return [...state.gossip.peers.values()].map((peer) => peerView(peer, state.gossip, nowMs, epoch()));
    },
    gossipView: () => ({ ...gossipView(state, clock.nowMs()), packets: transport.counter.view() }),
    packets: () => transport.counter.view(),
    electionView() {
      const wallMs = clock.wallMs();
      // Health checks call this each second. A spread could create new hidden classes at each call.
      return Object.assign(electionView(state, clock.nowMs(), wallMs), {
        last_stable_timestamp: timeline.lastStableMs(wallMs),
        timeline: timeline.changes(),
        twins: transport.twins.now(env()),
      });
    },
    async stop() {
      if (stopped) return;
      stopped = true;
      clearTimeout(timer);
      clearInterval(readdress);
      await Promise.all([transport.close(), remembering.flush()]);
    },
  };
}

function checkStamp(schedule: ScheduleStamp | null): void {
  if (schedule === null) return;
  const problem = textProblem('hash', schedule.hash);
  if (problem !== null) throw new RangeError(`schedule.hash: ${problem}`);
  if (!isNodeId(schedule.origin)) throw new RangeError('schedule.origin: not 32 hex digits');
  if (!Number.isFinite(schedule.timestamp)) throw new RangeError('schedule.timestamp: no time');
}

/** Returns the wall time at which the monotonic clock was 0. It changes only when the wall clock jumps. */
function steadyEpoch(clock: StepClock): () => number {
  let epochMs = clock.wallMs() - clock.nowMs();
  return () => {
    const current = clock.wallMs() - clock.nowMs();
    if (Math.abs(current - epochMs) > wallJumpMs) epochMs = current;
    return epochMs;
  };
}

function sayRarely(clock: StepClock, log: (line: string) => void): (key: string, line: string) => void {
  const saidMs = new Map<string, number>();
  return (key, line) => {
    const nowMs = clock.nowMs();
    if (nowMs - (saidMs.get(key) ?? Number.NEGATIVE_INFINITY) < sayAgainAfterMs) return;
    saidMs.set(key, nowMs);
    log(line);
  };
}
