import { describe, expect, it } from 'vitest';
import { programOf, releaseOf } from '../support/model-cluster.ts';
import { result } from '../verwalter/in-sandbox.ts';
import { ready, shopWith } from './scheduled.ts';

describe('cron', () => {
  it.each([
    ['* * * * *', '2027-01-15T08:01'],
    ['15 3 * * *', '2027-01-16T03:15'],
    ['*/20 9-17/4 * * MON-fri', '2027-01-15T09:00'],
    ['0 0 20 * 7', '2027-01-17T00:00'],
    ['0 0 */2 * 1', '2027-01-25T00:00'],
    ['5,10 0 29 feb *', '2028-02-29T00:05'],
    ['@yearly', '2028-01-01T00:00'],
    ...['0 0 30 2 *', '60 * * * *', '* * * *', '* * * * * *', '*/0 * * * *', '5-1 * * * *', '1, * * * *'].map((at) => [
      at,
      undefined,
    ]),
  ])('finds the next start of "%s"', async (at = '', expected) => {
    const input = { at, after: Date.parse('2027-01-15T08:00Z') };
    const { next } = await result<{ next?: number }>(
      "return { schedule = { next = require('stellwerk/cron').next(input.at, input.after) } }",
      input,
    );
    expect(next).toBe(expected && Date.parse(`${expected}Z`));
  });
});

async function withJob(at: string) {
  const shop = await shopWith(releaseOf('a', { jobs: { report: { ...programOf('a'), at } }, shell: programOf('a') }));
  const job = { starts: new Set<string>(), ok: true as boolean | null };
  shop.behave = (_, name) => {
    if (!name.includes('report')) return ready;
    job.starts.add(name);
    return job.ok === null ? { ready: true } : { result: { ok: job.ok, text: 'ended' } };
  };
  const startsAfter = async (minutes: number) => {
    shop.nowMs += minutes * 60_000;
    await shop.settle();
    return job.starts.size;
  };
  return { shop, job, startsAfter };
}

describe('a job', () => {
  it('makes up a missed start once, unless it is an hour late', async () => {
    expect(await (await withJob('*/5 * * * *')).startsAfter(31)).toBe(1);
    expect(await (await withJob('5 8 * * *')).startsAfter(66)).toBe(0);
  });

  it('does not start in a drill, and one of the restored schedule ends', async () => {
    const { shop, job, startsAfter } = await withJob('*/5 * * * *');
    job.ok = null;
    expect(await startsAfter(5)).toBe(1);
    shop.host('h1').more = { drill: true };
    expect([await startsAfter(5), await startsAfter(5)]).toEqual([1, 1]);
    expect(shop.hostsOf('report')).toEqual([]);
  });

  it('shares a drill with programs that stay offline, also while no host reports the drill', async () => {
    const { shop } = await withJob('*/5 * * * *');
    expect(JSON.stringify(shop.parents[0]?.nodes)).not.toContain('"offline"');
    for (const more of [{ drill: true } as const, {}]) {
      shop.host('h1').more = more;
      await shop.round();
      expect(JSON.stringify(shop.parents[0]?.nodes)).toContain('"offline":true');
    }
  });

  it('never runs twice at once, and warns after two failures', async () => {
    const { shop, job, startsAfter } = await withJob('*/5 * * * *');
    job.ok = null;
    expect([await startsAfter(5), await startsAfter(5), await startsAfter(5)]).toEqual([1, 1, 1]);
    job.ok = false;
    expect(await startsAfter(0)).toBe(2);
    expect(shop.view.warnings).toEqual([expect.stringContaining('has failed 2 times in a row')]);
  });

  it.each([0, 1, 2, 3])('starts once if the leader is lost together with its schedule number %i', async (rounds) => {
    const { shop, startsAfter } = await withJob('5 8 * * *');
    shop.nowMs += 300_000;
    for (let left = rounds; left > 0; left--) await shop.round();
    const known = shop.parents;
    for (const name of ['h2', 'h3']) shop.host(name).isStuck = true;
    await shop.round();
    expect(shop.hostsOf('report')).not.toContain('h1');
    for (const name of ['h2', 'h3']) shop.host(name).isStuck = false;
    shop.host('h1').isDead = true;
    Object.assign(shop, { leader: 'h2', parents: known });
    expect(await startsAfter(0)).toBe(1);
    expect(shop.view.jobs).toMatchObject([{ last: { ok: true } }]);
  });

  it('ends the container of a run whose command has disappeared', async () => {
    const { shop, startsAfter } = await withJob('@yearly');
    const run = (await shop.press('run')) as object;
    await startsAfter(1.5);
    await shop.press('keep-run', run);
    await startsAfter(1.5);
    expect(shop.hostsOf('run')).toHaveLength(1);
    await startsAfter(1);
    expect(shop.hostsOf('run')).toEqual([]);
  });
});
