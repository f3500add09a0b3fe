import { describe, expect } from 'vitest';
import type { EventsAnswer } from '../../../src/agent/events/api.ts';
import { tunnelObstacle } from '../../support/cluster/deploy-cluster.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { deployedShop, manifestOf, patiently, url } from './deployed-shop.ts';

const obstacle = tunnelObstacle() ?? poolsObstacle();
const manifest = manifestOf('watch: 0s, rollback: auto');

describe.skipIf(skipped(obstacle === null, 'feedback', obstacle ?? ''))('feedback', { timeout: 400_000 }, () => {
  const shop = deployedShop({ hosts: 2, pool: {}, tunnel: true, first: { manifest } });
  const output = async (...words: readonly string[]) => (await succeed(shop.cluster.run(words))).output;
  const events = async () => {
    const answer = await shop.cluster.entry.get<EventsAnswer>('/v1/events?app=shop&kind=replace,regression');
    return answer.events.map(({ text }) => text).join('\n');
  };
  const touch = (name: string, path: string) => output('exec', `shop/${name}`, 'sh', '-c', `: > ${path}`);

  const step = story();

  step('replaces the instance whose requests fail although its check passes', async () => {
    const all = await shop.instances();
    // The source port selects an instance that shares its host.
    const { name, host } = all.findLast((one) => all.some((other) => other !== one && other.host === one.host))!;
    await touch(name, '/tmp/broken');
    const load = shop.cluster.load(url, 90);
    await expect
      .poll(events, patiently)
      .toContain(`${name} on ${host} is replaced: 100 % of its requests fail, and 0 %`);
    await shop.drained();
    await shop.ready();
    const failed = load.report.failures.length;
    const sent = load.report.sent;
    await expect.poll(() => load.report.sent, patiently).toBeGreaterThan(sent + 200);
    const { failures } = await load.stop();
    expect([failures.length, new Set(failures.map(({ result }) => result))]).toEqual([failed, new Set([500])]);
  });

  step('goes back if all instances of a new release begin to fail', async () => {
    await shop.deploy({ manifest, version: 'v2' });
    await shop.drained();
    // Under load, the first broken instance would differ from its siblings until they are broken too.
    for (const { name } of await shop.instances()) await touch(name, '/tmp/broken');
    const load = shop.cluster.load(url, 30);
    await expect.poll(events, patiently).toMatch(/Since r2 serves.*goes back to r1/);
    await expect.poll(async () => (await shop.cluster.app('shop')).release, patiently).toBe(1);
    await load.stop();
    const printed = await output('events', 'shop', '--kind', 'replace,regression');
    expect(printed).toMatch(/Since r2 serves.*goes back to r1/);
    expect(printed.match(/is replaced/g)).toHaveLength(1);
  });
});
