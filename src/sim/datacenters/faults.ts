import type { Random } from '../../base/random.ts';

interface Span {
  readonly atMs: number;
  readonly forMs: number;
  readonly site: string;
}

export type Fault = Span &
  (
    | { readonly kind: 'cut'; readonly to: string; readonly isOneWay: boolean }
    /** All links of the site are down for 70 s and up for 50 s in turn. */
    | { readonly kind: 'flap' }
    /** All its links have 300 ms of delay with 100 ms of jitter. */
    | { readonly kind: 'slow'; readonly loss: number }
    /** Its nodes return within `spreadMs` after the end. */
    | { readonly kind: 'power'; readonly spreadMs: number }
    /** The agent of its leader is killed, at once or in the round that changes a request, a grant or a takeover. */
    | { readonly kind: 'kill'; readonly when: 'now' | 'deal' }
    /** Its own load asks for this many instances. */
    | { readonly kind: 'load'; readonly wanted: number }
    /** Half of its nodes lose power, and half of its room is gone. */
    | { readonly kind: 'half' }
    /** Its leader is cut off from its other nodes. */
    | { readonly kind: 'partition' }
    | { readonly kind: 'jump'; readonly byMs: number }
    /** Its scheduler returns large reports that always differ. */
    | { readonly kind: 'chatter' }
  );

export interface Scenario {
  readonly seed: number;
  /** Number of nodes by name. */
  readonly sites: Readonly<Record<string, number>>;
  /** Whether clients keep using what is lent. */
  readonly isUsed: boolean;
  readonly faults: readonly Fault[];
}

/** The role of each site without faults. All sites together must run the sum of `wanted`. */
export const usual = { wanted: 20, max: 60 } as const;

export const minuteMs = 60_000;
const names = ['fra', 'ams', 'nyc', 'sin'];
export const maxSites = names.length;

export function isActive({ atMs, forMs }: Span, nowMs: number): boolean {
  return nowMs >= atMs && nowMs < atMs + forMs;
}

export function endOf(fault: Fault): number {
  return fault.atMs + fault.forMs + (fault.kind === 'power' ? fault.spreadMs : 0);
}

/** Most plans last some minutes. One in twenty has a fault of more than an hour. */
export function drawScenario(seed: number, count: { from: number; to: number }, random: Random): Scenario {
  const between = (min: number, max: number): number => Math.floor(min + random() * (max - min + 1));
  const pick = <Value>(values: readonly Value[]): Value => values[between(0, values.length - 1)] as Value;
  const sites = names.slice(0, between(count.from, count.to));
  const draw = (): readonly Fault[] => {
    const site = pick(sites);
    const to = pick(sites.filter((other) => other !== site));
    const span = { site, atMs: between(90, 600) * 1000, forMs: pick([5, 20, 70, 200, 400]) * 1000 };
    const peak = { ...span, kind: 'load', forMs: between(3, 8) * minuteMs, wanted: between(62, 110) } as const;
    const later = { ...span, site: to, atMs: span.atMs + between(30, 120) * 1000 };
    const power = { ...span, kind: 'power', spreadMs: between(8, 180) * 1000 } as const;
    return pick<readonly Fault[]>([
      [{ ...span, kind: 'cut', to, isOneWay: random() < 0.5 }],
      [{ ...span, kind: 'flap', forMs: between(4, 20) * minuteMs }],
      [{ ...span, kind: 'slow', forMs: 10 * minuteMs, loss: pick([0, 0.05]) }],
      [power],
      [power, { ...power, site: to }],
      [{ ...span, kind: 'kill', when: 'now', forMs: 10_000 }],
      [{ ...span, kind: 'partition' }],
      [{ ...span, kind: 'jump', byMs: between(-5, 5) * 60 * minuteMs }],
      [{ ...span, kind: 'chatter', forMs: 90_000 }],
      [peak],
      [peak, { ...span, site: pick([site, to]), kind: 'kill', when: 'deal', forMs: 10_000 }],
      [power, { ...span, site: to, kind: 'kill', when: 'deal', forMs: 10_000 }],
      [peak, { ...later, kind: 'load', wanted: between(30, 70) }],
      [peak, { ...later, kind: 'half' }],
    ]);
  };
  const site = pick(sites);
  const long = { site, atMs: 4 * minuteMs, forMs: 70 * minuteMs };
  const rare: readonly (readonly Fault[])[] = [
    [{ ...long, kind: 'flap', forMs: 360 * minuteMs }],
    [
      { site, kind: 'load', atMs: minuteMs, forMs: 4 * minuteMs, wanted: 80 },
      ...sites.filter((to) => to !== site).map((to) => ({ ...long, kind: 'cut', to, isOneWay: false }) as const),
    ],
  ];
  return {
    seed,
    sites: Object.fromEntries(sites.map((name) => [name, between(1, 5)])),
    isUsed: random() < 0.3,
    faults: [...Array.from({ length: between(1, 4) }, draw).flat(), ...(random() < 0.05 ? pick(rare) : [])],
  };
}
