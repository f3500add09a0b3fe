import { describe, expect, it } from 'vitest';
import { jobEvents } from '../../src/agent/events/of-jobs.ts';
import { storageViews } from '../../src/apps/storage/model/copy-view.ts';
import { programOf } from '../support/model-cluster.ts';
import { PoolCluster } from './data-model/pool-cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

/** The job `tidy` has the volume, and runs until it is cancelled. `dump` has it too, and ends at once. */
class Cluster extends PoolCluster {
  shutsDown = false;

  constructor() {
    super(1);
    for (const machine of this.machines) {
      const facts = machine.facts.bind(machine);
      const isLeaving = () => this.shutsDown && machine === this.home('data');
      machine.facts = () => ({ ...facts(), ...(isLeaving() && { shutting_down: true }) });
    }
  }

  get moving() {
    return storageViews(this.state, this.app!, new Map())[0]!.moving;
  }

  results(job: string): string[] {
    return (this.app!.jobs[job]!.history ?? []).map(({ outcome, text }) => (outcome === 'done' ? outcome : text));
  }

  async until(isDone: () => unknown): Promise<void> {
    for (let rounds = 0; !isDone(); rounds++) {
      expect(rounds).toBeLessThan(40);
      await this.round();
    }
  }
}

async function duringJob(more: object, tidy: object = {}) {
  const cluster = new Cluster();
  const task = { ...programOf('tasks'), volumes: ['data'], at: '@yearly' };
  const jobs = { tidy: { ...task, ...tidy }, dump: { ...task, at: '* * * * *' } };
  await cluster.deploy(['data'], { jobs, shell: { ...programOf('tasks'), volumes: ['data'] } }, 'tasks');
  const [from, to] = [cluster.home('data')!, Object.keys(cluster.app!.identities!.data!.copies!)[0]];
  const { run } = (await cluster.round({ action: 'run-job', job: 'tidy' })) as { run: number };
  await cluster.pass(3);
  const move = (own: object) => cluster.round({ action: 'move', process: 'db', careful: true, host: to, ...own });
  await move(more);
  return { cluster, from, to, run, move };
}

describe('a move of a volume that a job has', () => {
  it('waits for its end while the process runs, and delays other runs until the volume has arrived', async () => {
    const { cluster, from, to, run } = await duringJob({ waitMs: 600_000 });
    await cluster.until(() => cluster.moving?.awaited?.join() === `tidy.${run}`);
    const dumps = cluster.results('dump').length;
    cluster.nowMs += 120_000;
    await cluster.pass(5);
    expect([cluster.moving?.phase, cluster.holders(), cluster.results('dump').length]).toEqual(['copy', [from], dumps]);
    for (const button of [{ action: 'run' }, { action: 'run-job', job: 'dump' }])
      expect(await cluster.round(button)).toEqual({
        code: 'busy',
        error: expect.stringContaining('is being moved'),
        retry: true,
      });

    await cluster.round({ action: 'cancel-job', job: 'tidy', run });
    await cluster.until(() => cluster.moving?.phase === 'stop');
    expect(cluster.moving?.late).toBeUndefined();
    await cluster.until(() => cluster.results('dump').length > dumps);
    expect([cluster.moving, cluster.app?.jobs.dump?.history?.[0]]).toMatchObject([null, { host: to, outcome: 'done' }]);
    expect(cluster.app?.jobs.dump?.failures).toBeUndefined();
  });

  it.each<[string, (it: Awaited<ReturnType<typeof duringJob>>) => unknown]>([
    ['after its time', ({ cluster }) => Object.assign(cluster, { nowMs: cluster.nowMs + 600_000 })],
    ['after the shorter time of a repeated request', ({ move }) => move({ waitMs: 0 })],
    ['when its host shuts down', ({ cluster }) => Object.assign(cluster, { shutsDown: true })],
  ])('stops the job %s, and says so', async (_, change) => {
    const started = await duringJob({ waitMs: 600_000 });
    const { cluster, to, run } = started;
    await cluster.until(() => cluster.moving?.awaited);
    await change(started);
    await cluster.until(() => cluster.moving?.phase === 'stop');
    expect(cluster.moving?.late).toContain(`tidy.${run}`);
    await cluster.until(() => cluster.moving === null);
    expect(cluster.results('tidy')).toEqual([`was stopped, because its volume was being moved to ${to}`]);
    expect(jobEvents(cluster.app!).map(({ text }) => text)).toContainEqual(
      expect.stringContaining(`tidy.${run} was stopped`),
    );
  });

  it('starts the retry of a stopped job on the new host, and does not wait unless asked to', async () => {
    const { cluster, to } = await duringJob({}, { retries: 1 });
    await cluster.until(() => cluster.moving?.phase === 'stop');
    await cluster.round();
    cluster.nowMs += 10_000;
    const retry = () => Object.values(cluster.app!.instances).find(({ attempt }) => attempt === 2);
    await cluster.until(retry);
    expect([retry()?.host, cluster.results('tidy').length]).toEqual([to, 1]);
  });

  it('lets jobs start again while a deployment delays it', async () => {
    const { cluster } = await duringJob({ waitMs: 600_000 });
    await cluster.until(() => cluster.moving?.awaited);
    await cluster.round(cluster.upload(releaseFrom({ db: ['data'], web: [] }, 'second')));
    await cluster.round();
    expect([cluster.app?.updates[0]?.outcome, cluster.moving]).toEqual([
      'running',
      expect.not.objectContaining({ awaited: expect.anything() }),
    ]);
  });

  it('spares the job if the move is cancelled', async () => {
    const { cluster, from, move } = await duringJob({ waitMs: 600_000 });
    await cluster.until(() => cluster.moving?.awaited);
    await move({ host: from.name });
    await cluster.pass(3);
    expect([cluster.moving, cluster.results('tidy')]).toEqual([null, []]);
  });
});
