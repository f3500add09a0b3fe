import type { Node } from './partition.ts';
import type { Relay } from './relay.ts';

export const jobFd = 3;
export const readyFd = 4;
/** The first of the descriptors that the job refers to. */
export const firstFd = 5;

/** The input of a test network's keeper. */
export interface KeeperJob {
  /** `net`: the descriptor of the node's network namespace. */
  readonly nodes: readonly (Node & { readonly net: number })[];
  readonly relays: readonly Relay[];
  /** Whether there is an interface to the outside, which the nodes can also use. */
  readonly outside: boolean;
}
