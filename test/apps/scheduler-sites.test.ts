import { describe, expect, it } from 'vitest';
import { isSameBuild, siteApps } from '../../src/apps/model/site-releases.ts';
import { appLines } from '../../src/cli/apps/status-text.ts';
import { readReport } from '../../src/datacenters/report.ts';
import { appSiteFindings } from '../../src/features/sites/problems/app-sites.ts';
import { processOf, programOf } from '../support/model-cluster.ts';
import { JobShop, jobShop, refusal, succeeded, withReport } from './job-shop.ts';
import { ready } from './scheduled.ts';

const [first, second] = ['fra', 'ams'].map((here) => ({ names: ['fra', 'ams'], here }));
const minutely = { at: '* * * * *' };
const withVolume = { processes: { web: processOf('a', { volumes: ['data'] }) } };

async function deploy(shop: JobShop, release: ReturnType<typeof withReport>, more: object = {}) {
  const { release: id } = shop.upload(release) as { release: string };
  return shop.act('deploy', { release: id, ...more });
}

describe('an app in several sites', () => {
  it.each([
    [first, true],
    [second, false],
  ])('with %j runs prepare and its jobs: %s', async (sites, runs) => {
    const shop = new JobShop();
    shop.behave = (_, name) => (/\/(report|prepare)-/.test(name) ? succeeded : ready);
    await deploy(shop, withReport(minutely, { prepare: programOf('a') }), { sites });
    await shop.pass(3);
    expect(shop.view).toMatchObject({ release: 1, sites });
    expect([shop.history.flat().includes('prepare-r1'), shop.starts.size > 0]).toEqual([runs, runs]);
  });

  it('causes no rounds and no problems for the jobs of another site, and says where they run', async () => {
    const shop = await jobShop({ at: 'CRON_TZ=Europe/Berlin * * * * *' });
    await shop.act('sites', { sites: second });
    await shop.pass(120);
    expect([shop.state.wake, shop.starts.size, shop.kinds]).toEqual([undefined, 0, []]);
    expect(appLines({ ...shop.view, usage: null }, shop.nowMs).join('\n')).toMatch(
      /report .*runs in the site fra.*this is the site ams.*stellwerk status shop --to fra/s,
    );
    expect(await shop.act('run-job')).toMatchObject(refusal('stellwerk jobs run shop/report --to fra'));
  });

  it('reports a site that has missed a deployment, and jobs that run in two', async () => {
    const fra = new JobShop();
    await deploy(fra, withReport({ at: '@yearly' }), { sites: first });
    await fra.pass(3);
    const own = siteApps(fra.state).shop!;
    const kindsWith = (shop: object, state = 'reachable') => {
      const datacenters = { sites: [{ name: 'ams', state, figures: readReport({ apps: { shop } }) }] };
      return appSiteFindings({ apps: { held: fra.state }, datacenters } as never).map(({ kind }) => kind);
    };
    expect(kindsWith(own)).toEqual([]);
    expect(kindsWith({ images: 'other', jobs: 'ams' })).toEqual(['sites-differ', 'jobs-twice']);
    expect(kindsWith({ images: 'other', jobs: 'ams' }, 'silent')).toEqual([]);
    expect(kindsWith({ images: ['no text'] })).toEqual([]);
    expect(isSameBuild({ images: 'amd64', commit: 'a' }, { images: 'arm64', commit: 'a' })).toBe(true);
  });

  it('starts no job after a rollback, another deployment or a change of leader', async () => {
    const shop = await jobShop(minutely);
    await deploy(shop, withReport(minutely, {}, 'b'), { sites: second });
    shop.starts.clear();
    expect(await shop.act('rollback')).toMatchObject({ release: 1, sites: second });
    await deploy(shop, withReport(minutely, {}, 'c'));
    shop.loseLeader();
    await shop.pass(5);
    expect([shop.view.release, shop.starts.size]).toEqual([3, 0]);
  });

  it('takes the jobs over without making up those of the other site', async () => {
    const shop = await jobShop({ at: '0 * * * *' });
    await shop.act('sites', { sites: second });
    await shop.pass(61);
    await shop.act('sites', { sites: { names: ['ams', 'fra'], here: 'ams' } });
    await shop.pass(30);
    expect(shop.outcomes).toEqual([]);
    await shop.pass(30);
    expect(shop.outcomes).toEqual(['done']);
  });

  it('gives up a retry when the jobs move', async () => {
    const shop = await jobShop({ retries: 3 });
    shop.reported = { result: { ok: false, text: 'ended with code 3' } };
    await shop.act('run-job');
    await shop.act('sites', { sites: second });
    const before = shop.starts.size;
    await shop.pass(120);
    expect(shop.starts.size).toBe(before);
  });

  it('has no volumes, and keeps its list after a refusal', async () => {
    const shop = await jobShop({}, withVolume);
    expect(await shop.act('sites', { sites: first })).toMatchObject(refusal('the volume "data"'));
    await deploy(shop, withReport({}, {}, 'b'));
    expect(await deploy(shop, withReport({}, withVolume), { sites: first })).toMatchObject(refusal('"data"'));
    expect(shop.view.sites).toBeUndefined();
    await shop.act('sites', { sites: first });
    expect(await shop.act('rollback')).toMatchObject(refusal('the volume "data"'));
  });

  it('refuses an invalid list and a locked app', async () => {
    const shop = await jobShop();
    const lists = [['ams'], ['ams', 'ams'], ['ams', 'A'], ['fra', 'nyc'], 'ams', ['ams', ...'abcdefgh']];
    for (const sites of [...lists.map((names) => ({ names, here: 'ams' })), 'ams', {}])
      expect(await shop.act('sites', { sites })).toMatchObject(refusal('sites must have'));
    await shop.act('lock', { reason: 'a migration' });
    expect(await shop.act('sites', { sites: second })).toMatchObject(refusal('locked'));
  });

  it('forgets the list when it is removed', async () => {
    const shop = await jobShop(minutely);
    await shop.act('sites', { sites: second });
    expect(await shop.act('remove')).toMatchObject({ sites: second });
    await shop.pass(1);
    await deploy(shop, withReport(minutely, {}, 'b'));
    await shop.pass(2);
    expect([shop.view.sites, shop.starts.size > 0]).toEqual([undefined, true]);
  });
});
