import { setTimeout as sleep } from 'node:timers/promises';
import { itself, Peers } from '../peers.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { type Contender, measureOnce, ownContenders, peersOf } from './contenders.ts';
import { type Caller, makePlace, type Place } from './place.ts';

const rounds = 21;
/** How much longer than an empty Node.js program vagga may take. */
const aboveNodeMs = 20;

/** The fast path reads and checks a plan, and maps more than one id. */
const aboveBubblewrap = 2;
/** A plan is written only after the files have reached this age. */
const untilPlanMs = 2_500;

/** Time from pressing Enter to the first instruction of a command whose container is already built. */
export async function measure(): Promise<readonly BenchRow[]> {
  const place = makePlace();
  try {
    const rows: BenchRow[] = [];
    for (const caller of place.callers) rows.push(...(await measureAs(place, caller)));
    return rows;
  } finally {
    place.remove();
  }
}

async function measureAs(place: Place, caller: Caller): Promise<readonly BenchRow[]> {
  const own = ownContenders();
  // Builds the container and then writes its plan.
  const build = own.find(({ name }) => name === 'vagga');
  if (build !== undefined) measureOnce(place, caller, build);
  await sleep(untilPlanMs);
  for (const each of own) measureOnce(place, caller, each);
  const others = peersOf(place, caller);
  const peers = new Peers();
  // The first start shows whether the program works on this host.
  for (const each of others) {
    await peers.attempt(each.name, () => {
      each.prepare?.();
      measureOnce(place, caller, each);
    });
  }
  const times = await measureAll(place, caller, own, others, peers);
  const of = (name: string): number => median(times.get(name) ?? []);

  const row = { bench: 'vagga', unit: 'ms' } as const;
  const node = { ...row, figure: `${caller.name}: through Node`, value: of('vagga through Node') };
  const above = of('vagga through Node') - of('node -e 0');
  const fast = { ...row, figure: caller.name, value: of('vagga') };
  const alone = { ...row, figure: `${caller.name}: the fast path by itself`, value: of('the program alone') };
  const maxRatio = (name: string): number => (name === 'bubblewrap' ? aboveBubblewrap : 1);
  return [
    ...others.map(({ name }) => peers.row(fast, name, itself, { maxRatio: maxRatio(name) })),
    benchRow({ ...fast, peer: 'node -e 0', peerValue: of('node -e 0') }, { maxRatio: 1 }),
    benchRow({ ...alone, peer: 'vagga', peerValue: of('vagga') }),
    benchRow({ ...node, peer: 'node -e 0', peerValue: of('node -e 0') }),
    benchRow(
      { ...row, figure: `${caller.name}: through Node, above node -e 0`, value: above },
      { maxValue: aboveNodeMs },
    ),
    ...others.map(({ name }) => peers.row(node, name, itself)),
  ];
}

/**
 * Each round runs all programs, alternately in forward and reverse order, so that other load affects all of them
 * equally.
 */
async function measureAll(
  place: Place,
  caller: Caller,
  own: readonly Contender[],
  others: readonly Contender[],
  peers: Peers,
): Promise<ReadonlyMap<string, readonly number[]>> {
  const times = new Map<string, number[]>(own.map(({ name }) => [name, []]));
  const contenders = [...own, ...others];
  for (let round = 0; round < rounds; round++) {
    for (const each of round % 2 === 0 ? contenders : contenders.toReversed()) {
      const once = (): number => measureOnce(place, caller, each);
      if (others.includes(each)) await peers.measure(each.name, once);
      else times.get(each.name)?.push(once());
    }
  }
  return times;
}
