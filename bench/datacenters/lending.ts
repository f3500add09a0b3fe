import { type Site, settle, timeUntil } from '../../test/support/cluster/sites/site.ts';
import { type BenchRow, benchRow } from '../row.ts';
import { bench, onTwoSites, roundTripS } from './two-sites.ts';

interface State {
  readonly web: { readonly changed: number; readonly wanted: number };
  readonly datacenters: { readonly changed: number; readonly roles: { readonly web: { readonly asks?: object } } };
}

/** The state of the first schedule that fulfils the condition. */
async function stateWhen(site: Site, holds: (state: State) => boolean): Promise<State> {
  let state: State | undefined;
  await timeUntil(async () => {
    state = ((await site.entry.overview()).schedule?.data as { state: State } | undefined)?.state;
    return state !== undefined && holds(state);
  });
  return state as State;
}

/** Seconds from a round to the start of the first instance after it. All nodes have the same clock. */
async function firstStart({ hosts }: Site, roundMs: number): Promise<number> {
  let starts: readonly number[] = [];
  await timeUntil(async () => {
    const containers = (await Promise.all(hosts.map(({ tree }) => tree.status()))).flatMap((tree) => tree.containers);
    starts = containers.flatMap(({ sandbox, startedAtMs }) =>
      sandbox === 'web' && (startedAtMs ?? 0) > roundMs ? (startedAtMs ?? []) : [],
    );
    return starts.length > 0;
  });
  return (Math.min(...starts) - roundMs) / 1000;
}

export async function lendingRows(): Promise<readonly BenchRow[]> {
  const lending = await onTwoSites(3, async (fra, ams) => {
    await settle(fra, ams);
    fra.want(24);
    const local = await firstStart(fra, (await stateWhen(fra, ({ web }) => web.wanted > 6)).web.changed);
    const asking = await stateWhen(fra, ({ datacenters }) => datacenters.roles.web.asks !== undefined);
    const value = await firstStart(ams, asking.datacenters.changed);
    return benchRow(
      {
        bench,
        figure: 'from the request to the first lent instance',
        value,
        unit: 's',
        peer: 'inside one site',
        peerValue: local,
      },
      { maxValue: Number((local + 2 * roundTripS + 3).toFixed(1)) },
    );
  });
  return onTwoSites(3, async (fra, ams) => {
    await settle(fra, ams);
    await ams.switchOff();
    const firstMs = await timeUntil(async () => (await fra.running()).length > 6, 180_000);
    const allMs = firstMs + (await timeUntil(async () => (await fra.running()).length === 12, 180_000));
    const limit = { bench, unit: 's', peer: 'the silence before a verdict', peerValue: 60 };
    return [
      lending,
      benchRow({ ...limit, figure: 'a lost site: first replacement', value: firstMs / 1000 }, { maxValue: 75 }),
      benchRow({ ...limit, figure: 'a lost site: all replacements', value: allMs / 1000 }, { maxValue: 120 }),
    ];
  });
}
