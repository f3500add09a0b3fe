// The terms that the chains of the door network share.
import type { Rule, Term } from '../netlink/nft-terms.ts';
import { doorPorts } from './api.ts';
import { linkPrefix } from './networks.ts';

export const tcp: Term = { kind: 'tcp' };
export const udp: Term = { kind: 'udp' };
export const accept: Term = { kind: 'accept' };
export const drop: Term = { kind: 'drop' };
export const established: Term = { kind: 'established' };
export const translated: Term = { kind: 'translated' };
export const fromInitiator: Term = { kind: 'from-initiator' };
export const toThisHost: Term = { kind: 'to-this-host' };
export const fromContainer: Term = { kind: 'from', name: `${linkPrefix}*` };
export const toContainer: Term = { kind: 'to', name: `${linkPrefix}*` };
export const anyDoor: Term = { kind: 'asked-port', ...doorPorts };
/** The destination is a lost host, or a container that has ended. */
export const gone: Term = { kind: 'destination', within: '@alive', not: true };

export function source(within: string): Term {
  return { kind: 'source', within };
}

export function destination(within: string): Term {
  return { kind: 'destination', within };
}

export function asked(within: string): Term {
  return { kind: 'asked', within };
}

export function askedPort(port: number): Term {
  return { kind: 'asked-port', first: port, last: port };
}

export function goto(chain: string): Term {
  return { kind: 'goto', chain };
}

export function waitChain(queue: number): string {
  return `wait-${queue}`;
}

/**
 * Each rule takes its share of what the rules before it have left. A target without a port keeps that of the client. One
 * with a queue is asleep.
 */
export function inTurn(
  match: Rule,
  targets: readonly {
    readonly address: string;
    readonly port?: number;
    readonly queue?: number;
    readonly weight: number;
  }[],
): readonly Rule[] {
  let left = targets.reduce((sum, { weight }) => sum + weight, 0);
  return targets.map(({ weight, queue, ...target }) => {
    const turn: Rule = weight === left ? [] : [{ kind: 'turn', share: weight, of: left }];
    left -= weight;
    return [...match, ...turn, queue === undefined ? { kind: 'dnat', ...target } : goto(waitChain(queue))];
  });
}
