import type { Env } from '../base/env.ts';
import type { ElectionConfig } from '../cluster/election/config.ts';
import type { GossipConfig } from '../cluster/gossip/config.ts';
import type { ScheduleStamp } from '../cluster/member.ts';
import type { NodeEffect, NodeEvent, NodeOptions, NodeState, NodeStep } from '../cluster/node.ts';
import type { Packet } from '../cluster/packet.ts';
import type { Network, Weather } from './network.ts';

export type StepNode = (state: NodeState, event: NodeEvent, env: Env) => NodeStep;

/** The program of each node. */
export interface Machine {
  start(options: NodeOptions, env: Env): NodeState;
  readonly step: StepNode;
  wakeMs(state: NodeState): number;
}

export interface SimNode {
  readonly index: number;
  readonly id: string;
  readonly addr: string;
  /** One address in each of the world's networks. */
  readonly addrs: readonly string[];
  /** Null while the node does not run. */
  state: NodeState | null;
  /** Number of starts. */
  life: number;
  /** Ids of the other nodes that it knew at its last crash; always empty without `remembers`. */
  remembered: readonly string[];
  /** Its monotonic clock. Start value and rate differ between nodes. */
  readonly clock: { readonly zeroMs: number; readonly rate: number };
  /** Its wall clock minus the true time. */
  skewMs: number;
  /** All its actions are delayed by up to this time. */
  lagMs: number;
  pausedUntilMs: number;
  /** Events that arrived during a pause; a socket would keep them too. */
  readonly backlog: (PacketThere | Call)[];
  wakeAtMs: number;
}

export interface PacketThere {
  readonly kind: 'packet';
  readonly from: number;
  readonly addr: string;
  readonly to: number;
  readonly packet: Packet;
}

export interface Call {
  readonly kind: 'call';
  readonly node: number;
  readonly life: number;
  readonly act: () => void;
}

/** A program that runs on each node in addition to the cluster's state machine. */
export interface Companion {
  started(world: World, node: SimNode): void;
  /** Called after a step of the cluster's state machine. */
  stepped(world: World, node: SimNode, effects: readonly NodeEffect[]): void;
}

export interface WorldOptions {
  readonly seed: number;
  readonly nodes: number;
  readonly weather?: Weather;
  readonly gossip?: Partial<GossipConfig>;
  readonly election?: Partial<ElectionConfig>;
  /** Indices of the nodes through which every node joins; default: 0 and 1. */
  readonly seeds?: readonly number[];
  /** The same, but different for each node. */
  readonly seedsOf?: (index: number) => readonly number[];
  /** Number of networks; every node has an address in each. Default 1. */
  readonly networks?: number;
  /** The state machine. Tests pass a faulty copy to check that faults are detected. */
  readonly step?: StepNode;
  /**
   * Whether the clocks of all nodes start at 0 together with the world, so that nodes can share data; default false.
   */
  readonly clocksFromZero?: boolean;
  /** Default: gossip and election, as in a real node. */
  readonly machine?: Machine;
  /** False: invariants are not checked, for measurements; default true. */
  readonly checked?: boolean;
  /** Nodes remember after a crash which others there were, as with a disk; default false. */
  readonly remembers?: boolean;
  readonly companion?: Companion;
  /** Called for each sent packet, whether or not it arrives. */
  readonly onSend?: (from: SimNode, packet: Packet) => void;
}

export interface World {
  readonly options: WorldOptions;
  readonly nodes: readonly SimNode[];
  readonly net: Network;
  readonly checker: Checker;
  nowMs(): number;
  /** Runs until this virtual time. Throws InvariantBroken. */
  runTo(atMs: number): void;
  /**
   * Runs until the predicate is true, checking every 50 ms. Returns how long that took, or null if it took longer than
   * `limitMs`.
   */
  runUntil(holds: () => boolean, limitMs: number): number | null;
  at(atMs: number, act: () => void): void;
  /**
   * Runs `act` on this node later. Waits while the node is paused, and does nothing if it has crashed in the meantime.
   */
  later(index: number, delayMs: number, act: () => void): void;
  start(index: number): void;
  crash(index: number): void;
  pause(index: number, forMs: number): void;
  /** Ends a pause early. */
  resume(index: number): void;
  /** Delivers an event from outside to a node, such as a user's command. */
  tell(index: number, event: NodeEvent): void;
  announce(index: number, schedule: ScheduleStamp | null, errors: number): void;
  /** The node's own clocks and random numbers. */
  envOf(index: number): Env;
  stats(): { readonly steps: number; readonly packets: number; readonly lost: number };
  /** A digest of all events so far. Equal runs have equal digests. */
  digest(): string;
}

export interface Checker {
  started(node: SimNode): void;
  /** Must be called when nodes or the network between them have changed. */
  moved(): void;
  observe(
    world: World,
    node: SimNode,
    before: NodeState,
    event: NodeEvent,
    after: NodeState,
    effects: readonly NodeEffect[],
  ): void;
  /** Number of pairs of leaders of one epoch that the protocol allows, by reason. */
  readonly allowed: Map<string, number>;
  readonly checks: { steps: number };
}
