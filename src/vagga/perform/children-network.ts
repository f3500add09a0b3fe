import type { ContainerSpec } from '../../native/container.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import type { Child } from '../config/command.ts';
import type { Start } from '../run/command.ts';
import { closeNetwork, inNetwork, makeIsolatedNetwork } from '../run/shared-network.ts';
import { type Guest, planGuests, wantsTestNetwork } from '../test-network/guests.ts';
import { openTestNetwork } from '../test-network/network.ts';
import { placeBridgeCommand, placeChild, programFolder } from '../test-network/place.ts';

/** The network that the children of a !Supervise share. */
export type NetworkPlan =
  | { readonly kind: 'host' }
  /** All in one isolated network, so that they reach each other. */
  | { readonly kind: 'isolated' }
  | { readonly kind: 'test'; readonly guests: readonly Guest[] };

/** A network created from a NetworkPlan. */
export interface ChildrenNetwork {
  /** Adapts the start of a child to this network. */
  start(child: Child, start: Start): Start;
  place(name: string, child: Child, spec: ContainerSpec): ContainerSpec | { readonly problem: string };
  close(): Promise<void>;
}

/** Throws a VaggaRefusal. */
export function planNetwork(name: string, children: ReadonlyMap<string, Child>, isolated: boolean): NetworkPlan {
  if (!wantsTestNetwork(children.values())) return { kind: isolated ? 'isolated' : 'host' };
  if (isolated) {
    throw new VaggaRefusal('config', `${name}: isolate-network cannot be combined with children that have a network`);
  }
  const planned = planGuests(children);
  if ('problem' in planned) throw new VaggaRefusal('config', `${name}: ${planned.problem}`);
  return { kind: 'test', guests: planned.guests };
}

/** Throws a VaggaRefusal. */
export async function openNetwork(
  plan: NetworkPlan,
  storage: string,
  tell: (message: string) => void,
): Promise<ChildrenNetwork> {
  switch (plan.kind) {
    case 'host':
      return { start: (_, start) => start, place: (_, __, spec) => spec, async close() {} };
    case 'isolated': {
      const network = makeIsolatedNetwork();
      if ('problem' in network) throw new VaggaRefusal('container', network.problem);
      return {
        start: (_, start) => start,
        place: (_, __, spec) => inNetwork(spec, network),
        async close() {
          closeNetwork(network);
        },
      };
    }
    case 'test': {
      const { guests } = plan;
      const { spaces, hostsFile, resolverFile, close } = await openTestNetwork({ storage, guests, tell });
      return {
        start(child, start) {
          const found = { ...start, hostsSource: hostsFile, resolverSource: resolverFile };
          if (child.tag !== 'BridgeCommand') return found;
          const env = { ...start.env, PATH: `${start.env.PATH ?? ''}:${programFolder}` };
          // A bridge command controls the other nodes, which requires root.
          return { ...found, env, command: { ...start.command, userId: 0, externalUserId: null } };
        },
        place: (name, child, spec) =>
          child.tag === 'BridgeCommand' ? placeBridgeCommand(spec, spaces, guests) : placeChild(spec, spaces, name),
        close,
      };
    }
    default:
      return plan satisfies never;
  }
}

/** Sorts bridge commands last, because they need the nodes. */
export function startOrder<T extends { readonly child: Child }>(children: readonly T[]): readonly T[] {
  const isBridge = ({ child }: T): boolean => child.tag === 'BridgeCommand';
  return [...children.filter((each) => !isBridge(each)), ...children.filter(isBridge)];
}
