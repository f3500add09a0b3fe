import { expect, it } from 'vitest';
import type { AppsState } from '../../../src/apps/model/state.ts';
import type { KeeperList } from '../../../src/apps/storage/model/keeper-api.ts';
import type { Order } from '../../../src/apps/storage/replication/orders.ts';
import { dueOrders } from '../../../src/apps/storage/replication/plan.ts';
import {
  type Attempt,
  type Batch,
  idleSender,
  type SenderEvent,
} from '../../../src/apps/storage/replication/sender/state.ts';
import { stepSender } from '../../../src/apps/storage/replication/sender/step.ts';

interface Story {
  /** The state of the log of each app's volume. */
  readonly logs?: readonly (string | undefined)[];
  readonly isWritten: (nowMs: number) => boolean;
  /** Whether the keeper gives a hint without a write. */
  readonly isHinted?: boolean;
  /** The host that receives the logs. The copies are on web2. */
  readonly receiver?: string;
  readonly logBytesPerMs?: number;
  readonly transferMs?: number;
  readonly refusesUntilMs?: number;
}

function ordersOf(logs: readonly (string | undefined)[], receiver?: string): readonly Order[] {
  const apps = logs.map((state, index) => {
    const log = state && { state, host: receiver };
    const data = { id: 'v', generation: 1, host: 'web1', host_id: 'web1', copies: { web2: 'current' }, log };
    return [`app${index}`, { name: `app${index}`, volumes: { data: 'web1' }, identities: { data } }];
  });
  return dueOrders({ apps: Object.fromEntries(apps), hosts: {} } as AppsState, 'web1');
}

/** Runs a sender for ten minutes, with a regular pass 2 s after the last one. Returns the starts of the transfers. */
function run({ logs = [undefined], isWritten, isHinted, transferMs = 300, refusesUntilMs = 0, ...story }: Story) {
  const orders = ordersOf(logs, story.receiver);
  const positionAt = (atMs: number): number => atMs * (story.logBytesPerMs ?? 0);
  const volumes = orders.flatMap((order) => order.volumes.map(({ volume }) => volume));
  const [changed, running, wakes] = [new Set(volumes), new Set<Attempt>(), new Map<string, number>()];
  const starts: number[] = [];
  let [state, passAtMs, passes] = [idleSender, 0, 0];
  for (let nowMs = 0; nowMs < 600_000; nowMs += 100) {
    const handle = (event: SenderEvent): void => {
      const step = stepSender(state, event, { nowMs, wallMs: nowMs });
      state = step.state;
      for (const effect of step.effects) {
        if (effect.kind === 'wake') wakes.set(effect.key, nowMs + effect.afterMs);
        if (effect.kind !== 'send') continue;
        wakes.delete(effect.attempt.order.key);
        running.add(effect.attempt);
        starts.push(nowMs);
        for (const { volume } of effect.attempt.order.volumes) changed.delete(volume);
      }
    };
    for (const attempt of [...running].filter(({ startMs }) => nowMs >= startMs + transferMs)) {
      const volume = attempt.order.volumes[0]?.volume ?? '';
      const batch = { snapshots: new Map([[volume, { id: 'last' }]]), atMs: nowMs } as unknown as Batch;
      if (attempt.startMs < refusesUntilMs) handle({ kind: 'failed', attempt, failure: 'refused' });
      else for (const kind of ['stored', 'done'] as const) handle({ kind, attempt, batch, volume, parts: [] });
      running.delete(attempt);
      passAtMs = nowMs;
    }
    if (isWritten(nowMs)) for (const volume of volumes) changed.add(volume);
    if (isWritten(nowMs) || isHinted) handle({ kind: 'written', volumes });
    for (const [key, atMs] of wakes) if (atMs <= nowMs && wakes.delete(key)) passAtMs = nowMs;
    if (nowMs < passAtMs) continue;
    const log = { segmentEnd: (Math.floor(positionAt(nowMs) / 2 ** 24) + 1) * 2 ** 24 };
    const snapshots = [{ id: 'last', log: { end: positionAt(starts.at(-1) ?? 0) } }];
    const liveOf = (volume: string) => ({ obstacle: null, last: 'last', changed: changed.has(volume), log });
    const kept = volumes.map((each) => [each, { live: liveOf(each), snapshots }]);
    handle({ kind: 'orders', orders, list: { volumes: Object.fromEntries(kept) } as KeeperList, uses: new Map() });
    [passAtMs, passes] = [nowMs + 2_000, passes + 1];
  }
  const gaps = starts.slice(1).map((atMs, index) => atMs - (starts[index] as number));
  /** The share of the time that transfers take after the first minute. */
  const share = (starts.filter((atMs) => atMs >= 60_000).length * transferMs) / 540_000;
  return { starts, gaps, share, passes };
}

it('each of a few writes starts a transfer at once', () => {
  const writes = [10_100, 10_900, 11_700, 12_500, 40_300];
  expect(run({ isWritten: (nowMs) => writes.includes(nowMs) }).starts).toEqual([0, ...writes]);
});

it('under constant writes, transfers take a tenth of the time', () => {
  expect(run({ isWritten: () => true }).share).toBeCloseTo(0.1, 2);
});

it('busy volumes of one host divide that tenth', () => {
  expect(run({ logs: [undefined, undefined, undefined], isWritten: () => true, transferMs: 100 }).share).toBeCloseTo(
    0.1,
    2,
  );
});

it('the interval grows no further than the regular one, and a write soon after the load is sent at once', () => {
  const { gaps, starts } = run({ isWritten: (nowMs) => nowMs < 300_000 || nowMs === 320_100, transferMs: 3_000 });
  expect(new Set(gaps.slice(3, -1))).toEqual(new Set([7_000]));
  expect(starts.at(-1)).toBe(320_100);
});

it('a volume keeps the regular interval only while a synchronous receiver has its commits', () => {
  const shortest = (state: string) => Math.min(...run({ logs: [state], isWritten: () => true }).gaps);
  expect([shortest('synchronous'), shortest('unprotected')]).toEqual([6_300, 300]);
});

it('the copy of a receiver waits for half a minute, or until the log that a failover would add is large', () => {
  const longest = (receiver: string, logBytesPerMs: number) =>
    Math.max(...run({ logs: ['synchronous'], receiver, logBytesPerMs, isWritten: () => true }).gaps);
  expect([longest('web2', 10), longest('web2', 50_000), longest('web3', 10)]).toEqual([28_300, 6_300, 6_300]);
  expect(longest('web2', 4_000) * 4_000).toBeLessThan(48 * 2 ** 20 + 2_300 * 4_000);
});

it('an idle volume causes no transfer, and false hints add few passes', () => {
  const [quiet, hinted] = [run({ isWritten: () => false }), run({ isWritten: () => false, isHinted: true })];
  expect([quiet.starts, hinted.starts]).toEqual([[0], [0]]);
  expect(quiet.passes).toBe(301);
  expect(hinted.passes).toBeLessThanOrEqual(2 * quiet.passes);
});

it('a first copy that the target refuses is repeated soon, and then at the usual pace', () => {
  const { gaps } = run({ logs: ['synchronous'], isWritten: () => false, transferMs: 100, refusesUntilMs: 20_000 });
  expect(gaps).toEqual([300, 600, 1_200, 2_400, 4_800, 5_100, 5_100, 5_100]);
});
