import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Rises } from '../../../src/apps/host/feedback/rises.ts';
import { MustWait, Stops } from '../../../src/features/backups/stops.ts';
import { processOf, programOf, releaseOf } from '../../support/model-cluster.ts';
import { ready, shopWith } from '../scheduled.ts';

const release = (image: string) =>
  releaseOf(image, {
    processes: { db: processOf(image, { volumes: ['data'], stopWithinMs: 60_000 }) },
    routes: [],
    jobs: { dump: { ...programOf(image), volumes: ['data'], at: '*/5 * * * *' } },
    shell: { ...programOf(image), volumes: ['data'] },
  });

/** The scheduler, and the requests of the host that has the volume. */
async function clusterWith() {
  const shop = await shopWith(release('a'), 2);
  const { id, generation, host: name } = shop.state.apps.shop!.identities!.data!;
  const host = shop.host(name);
  shop.leader = name === 'h1' ? 'h2' : 'h1';
  host.more = { volumes: { 'shop/data': { state: 'original', id, generation, used: 0 } as never } };
  await shop.settle();
  const agent = new AbortController();
  const stops: Stops = new Stops({
    state: () => shop.state,
    signal: agent.signal,
    onChange: () => Object.assign(host.more, { backup_stop: stops.request }),
  });
  const rounds = async (count = 1) => {
    for (let round = 0; round < count; round++) await shop.round();
    stops.follow();
  };
  const obtain = async () => (await Promise.all([stops.obtain('shop', ['data']), rounds()]))[0];
  const untilJobIsDue = () => {
    shop.nowMs += 300_000;
    return rounds(4);
  };
  return { shop, host, agent, stops, rounds, obtain, untilJobIsDue };
}

describe('the stop for a backup without snapshots', () => {
  it('is explained, keeps the instance in the schedule, and leaves nothing behind', async () => {
    const { shop, rounds, obtain } = await clusterWith();
    const before = structuredClone(shop.state);
    const stop = await obtain();
    expect(stop).toMatchObject({ containers: ['app@shop/db-r1-0.0'], stopMs: 60_000 });
    shop.behave = () => ({ detail: 'has ended before its start' });
    await rounds(3);
    expect([shop.running(), shop.view.processes[0]?.instances[0]?.detail]).toEqual([
      ['db-r1'],
      'is stopped for a backup',
    ]);
    stop.end();
    shop.behave = () => ready;
    await rounds();
    expect([stop.revoked.aborted, shop.state]).toEqual([false, before]);
  });

  it('does not count as a rise of errors after an update', async () => {
    const { shop, rounds, obtain } = await clusterWith();
    await shop.deploy(release('b'));
    const [rises, startMs] = [new Rises(), shop.nowMs];
    const count = (_app: string, _process: string, _fromMs: number, toMs: number) =>
      ({ requests: 50, errors: toMs > startMs ? 50 : 0 }) as never;
    const hasRisen = (laterMs: number) => rises.measure(shop.state, count, shop.nowMs + laterMs) !== undefined;
    const stop = await obtain();
    expect(hasRisen(0)).toBe(false);
    stop.end();
    await rounds();
    expect([hasRisen(0), hasRisen(60_000)]).toEqual([false, true]);
  });

  it('does not count the loss of a host as such a rise either', async () => {
    const { shop } = await clusterWith();
    await shop.deploy(release('b'));
    const count = (_app: string, _process: string, _fromMs: number, toMs: number) =>
      ({ requests: 50, errors: toMs > shop.nowMs ? 50 : 0 }) as never;
    const hasRisen = (state: typeof shop.state) => new Rises().measure(state, count, shop.nowMs + 60_000) !== undefined;
    const lost = structuredClone(shop.state);
    Object.assign(lost.apps.shop!.identities!.data!, { away: true });
    const unused = structuredClone(shop.state);
    Object.assign(unused.apps.shop!.identities!, { old: { ...lost.apps.shop!.identities!.data, host: 'gone' } });
    Object.assign(unused.apps.shop!.volumes, { old: 'gone' });
    expect([shop.state, lost, unused].map(hasRisen)).toEqual([true, false, true]);

    // A rise that has been reported outlasts the interruption.
    const rises = new Rises();
    const facts = rises.measure(shop.state, count, shop.nowMs + 60_000);
    Object.assign(lost.apps.shop!, { regression: { update: lost.apps.shop!.updates[0]!.id, text: 'Since r2' } });
    expect(rises.measure(lost, count, shop.nowMs + 61_000)).toEqual(facts);
  });

  it('delays a job until its end', async () => {
    const { shop, rounds, obtain, untilJobIsDue } = await clusterWith();
    const stop = await obtain();
    await untilJobIsDue();
    expect([stop.revoked.aborted, shop.running()]).toEqual([false, ['db-r1']]);
    stop.end();
    await rounds();
    expect(shop.running()).toEqual(['db-r1', 'dump-r1']);
  });

  it('waits for a job and for an update', async () => {
    const { shop, stops, obtain, untilJobIsDue } = await clusterWith();
    await untilJobIsDue();
    await expect(obtain()).rejects.toEqual(
      new MustWait('a backup without snapshots needs a stop, and dump is running'),
    );
    shop.behave = (_, name) => (name.includes('dump') ? { result: { ok: true, text: 'ended' } } : ready);
    await shop.settle();
    await shop.round(shop.upload(release('b')));
    await expect(obtain()).rejects.toThrow('an update is running');
    expect(stops.request).toBeUndefined();
  });

  it('is postponed without an answer of the scheduler', async () => {
    const { stops } = await clusterWith();
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const refused = expect(stops.obtain('shop', ['data'])).rejects.toEqual(
      new MustWait('a backup without snapshots needs a stop, and the scheduler does not answer'),
    );
    await Promise.all([refused, vi.runAllTimersAsync()]);
    expect(stops.request).toBeUndefined();
  });

  it.each([
    ['restart', 'db is being replaced'],
    ['run', 'run is running'],
    ['remove', 'the app is being removed'],
  ])('gives way to %s', async (action, reason) => {
    const { shop, rounds, obtain } = await clusterWith();
    const stop = await obtain();
    await shop.press(action);
    await rounds();
    expect(stop.revoked.reason?.message).toContain(reason);
  });

  it('gives way to a deployment, whose instance starts when the host has released the volume', async () => {
    const { shop, rounds, obtain } = await clusterWith();
    const stop = await obtain();
    await shop.round(shop.upload(release('b')));
    await rounds(8);
    expect([stop.revoked.reason?.message, shop.running()]).toEqual([expect.stringContaining('an update'), []]);
    stop.end();
    expect([(await shop.settle())?.outcome, shop.running()]).toEqual(['done', ['db-r2']]);
  });

  it('ends when the agent starts again or its host is lost', async () => {
    const { shop, host, rounds, obtain } = await clusterWith();
    for (const fault of [
      () => delete (host.more as { backup_stop?: unknown }).backup_stop,
      () => (host.isDead = true),
    ]) {
      const stop = await obtain();
      fault();
      await rounds();
      expect([shop.state.apps.shop?.backup_stops, stop.revoked.aborted]).toEqual([undefined, true]);
    }
  });

  it('is not awaited by an agent that stops', async () => {
    const { agent, stops } = await clusterWith();
    const asked = stops.obtain('shop', ['data']);
    agent.abort();
    await expect(asked).rejects.toThrow(MustWait);
  });
});
