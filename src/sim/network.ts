import type { Random } from '../base/random.ts';

/** Conditions of the whole network. Shares are probabilities for each packet. */
export interface Weather {
  readonly loss: number;
  readonly duplication: number;
  /** One-way delay, uniform in [from, to). Packets can overtake each other. */
  readonly delayMs: readonly [number, number];
}

export const calm: Weather = { loss: 0, duplication: 0, delayMs: [0.2, 2] };
export const rough: Weather = { loss: 0.05, duplication: 0.01, delayMs: [0.5, 40] };

/** Decides which packets arrive, and when. Nodes are numbers. */
export interface Network {
  weather: Weather;
  /** Group of each node. Packets pass only within a group. Null: there is one group. */
  groups: readonly number[] | null;
  /** These nodes receive nothing, but can send. */
  readonly deaf: Set<number>;
  /** These nodes can receive, but nothing they send arrives. */
  readonly mute: Set<number>;
  /** Broken connections, as "from>to". */
  readonly cut: Set<string>;
  /** Addresses that neither send nor receive, as after the failure of a single interface. */
  readonly silent: Set<string>;
  /** Delays of the copies that arrive: none, one or two. */
  pass(from: number, to: number): number[];
}

export function network(weather: Weather, random: Random): Network {
  const net: Network = {
    weather,
    groups: null,
    deaf: new Set(),
    mute: new Set(),
    cut: new Set(),
    silent: new Set(),
    pass(from, to) {
      const { loss, duplication, delayMs } = net.weather;
      if (net.groups !== null && net.groups[from] !== net.groups[to]) return [];
      if (net.deaf.has(to) || net.mute.has(from)) return [];
      if (net.cut.size > 0 && net.cut.has(`${from}>${to}`)) return [];
      const delay = (): number => delayMs[0] + random() * (delayMs[1] - delayMs[0]);
      const copies: number[] = [];
      if (random() >= loss) copies.push(delay());
      if (duplication > 0 && random() < duplication) copies.push(delay());
      return copies;
    },
  };
  return net;
}
