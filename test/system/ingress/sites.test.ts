// Follows docs/reference/deploy-sites.md with two linked sites of one host each.

import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { AppView } from '../../../src/apps/model/api.ts';
import { newAppKeys } from '../../../src/apps/setup/keys.ts';
import type { DatacentersView } from '../../../src/datacenters/api.ts';
import type { IngressView } from '../../../src/features/ingress/api.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { installSite } from '../../support/cluster/paired-sites.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { networkFor } from '../../support/timing.ts';
import { startKnot } from '../router/knot.ts';

const obstacle = clusterObstacle() ?? hostsObstacle('knotd');
const manifest = (sites = 'fra, ams', more = '') => `sites: [${sites}]
http: shop.test
memory: 32Mi
instances: 1
port: 8080
update: {watch: 0s, drain: 0s}
prepare: [/bin/echo, migrated]
jobs: {report: {at: "@yearly", run: [/bin/true]}}
${more}`;

describe.skipIf(skipped(obstacle === null, 'an app in two sites', obstacle ?? ''))('an app in two sites', () => {
  let cluster: DeployCluster;
  let knot: Awaited<ReturnType<typeof startKnot>>;
  let fra: AppHost;
  let ams: AppHost;

  const run = (line: string, input = '') =>
    cluster.exec([...stellwerk, ...line.split(' ')], { cwd: `${cluster.home}/shop`, input });
  const pages = (path = '/') =>
    Promise.all([fra, ams].map(async (host) => (await host.http(`http://shop.test${path}`)).body.trim()));
  const views = () => Promise.all([fra, ams].map((host) => host.get<AppView>('/v1/apps/shop')));
  const jobSites = async () => (await views()).map(({ jobs }) => jobs[0]?.site);
  const listed = async () => (await knot.resolver.resolve4('shop.test')).sort();

  beforeAll(async () => {
    cluster = new DeployCluster(2);
    // Each site is a cluster of one host.
    cluster.timing = networkFor(1);
    [fra, ams] = [cluster.host(1), cluster.host(2)];
    knot = await startKnot(cluster.dir, { ip: cluster.network.ipOf(154), records: '' });
    const { deploy } = newAppKeys();
    for (const host of cluster.hosts) await installSite(cluster, [host], deploy);
    await cluster.switchOn();
    cluster.sample('shop', { manifest: manifest() });
    for (const host of cluster.hosts) await cluster.until('a leader', async () => (await host.overview()).leaderId);
  });

  afterAll(async () => {
    knot?.stop();
    await cluster?.stop();
  });

  const step = story();

  step('needs clusters that this computer knows, and that are these sites', async () => {
    expect(await run('deploy')).toMatchObject({ code: 2, stderr: expect.stringContaining('clusters add fra HOST') });
    await succeed(run(`clusters add fra ${fra.addr}`));
    await succeed(run(`clusters add ams ${ams.addr}`));
    expect(await run('deploy')).toMatchObject({ code: 1, stderr: expect.stringContaining('fra is no site yet') });
    const { key } = JSON.parse((await succeed(run('sites name fra --to fra --json'))).stdout);
    await succeed(run(`sites join --name ams ${fra.ip} --to ams`, key));
  });

  step('changes no site while one lacks a secret', async () => {
    cluster.sample('shop', { manifest: manifest('fra, ams', 'secrets: [TOKEN]') });
    await succeed(run('secrets set TOKEN --to fra', 'only here'));
    expect(await run('deploy')).toMatchObject({ code: 1, stderr: expect.stringContaining('concerns the site ams') });
    expect((await fra.get<{ apps: unknown[] }>('/v1/apps')).apps).toEqual([]);
    await succeed(run('secrets set TOKEN', 'first'));
  });

  step('deploys them in turn, and runs prepare and the jobs only in the first', async () => {
    const { stdout, stderr } = await succeed(run('deploy'));
    expect(stderr).toMatch(/fra proves shop.test by HTTP.*\n.*ams proves shop.test by HTTP/);
    expect(stderr).not.toContain('other images');
    expect(stdout).toMatch(/^Site fra\n.*migrated.*^Site ams\n(?!.*migrated).*^Done in fra and ams\.$/ms);
    expect(await pages()).toEqual([expect.stringContaining('v1'), expect.stringContaining('v1')]);
    expect(await jobSites()).toEqual([undefined, 'fra']);
    expect((await run('jobs run report --to ams')).stderr).toContain('--to fra');
  });

  step('gives both a new secret, and says when a command reaches only one', async () => {
    await succeed(run('secrets set TOKEN', 'second'));
    for (const page of await pages('/environ')) expect(page).toContain('TOKEN=second');
    expect((await succeed(run('scale web=1'))).stderr).toContain('only the site fra. For ams, repeat');
  });

  step('leaves the second site alone if the first fails, and exits with 4 if only the second does', async () => {
    cluster.sample('shop', { version: 'v2', exit: 3 });
    expect(await run('deploy')).toMatchObject({ code: 1, stdout: expect.stringContaining('Not begun: ams.') });
    expect((await views()).map(({ releases }) => releases.length)).toEqual([3, 2]);
    const picky = `run: [/bin/sh, -c, 'test "$TOKEN" = second && exec /bin/server']`;
    await succeed(run('secrets set TOKEN --to ams', 'third'));
    cluster.sample('shop', { version: 'v2', manifest: manifest('fra, ams', picky) });
    expect(await run('deploy')).toMatchObject({ code: 4, stdout: expect.stringContaining('Stopped at the site ams') });
    expect(await pages()).toEqual([expect.stringContaining('v2'), expect.stringContaining('v1')]);
  });

  step('promotes a stage of the first site to the second, and removes a secret that only one site has', async () => {
    cluster.sample('shop', { version: 'staged', manifest: manifest() });
    await cluster.act('hosts', { action: 'domain', name: 'fra.test' });
    await succeed(run('deploy --stage staging'));
    await succeed(run('releases promote staging --to ams --yes'));
    expect(await pages()).toEqual([expect.stringContaining('v2'), expect.stringContaining('staged')]);
    await succeed(run('secrets set EXTRA --to ams', 'x'));
    expect((await succeed(run('deploy --plan'))).stderr).toContain('secrets set shop EXTRA --to fra');
    expect((await succeed(run('secrets remove EXTRA'))).stdout).toContain('Done in ams.');
  });

  step('refuses a volume', async () => {
    cluster.sample('shop', { manifest: manifest('fra, ams', 'volumes: {/data: data}') });
    expect(await run('deploy')).toMatchObject({ code: 2, stderr: expect.stringContaining('the volume "data"') });
  });

  step('puts both into DNS, and drops the one that is lost', async () => {
    const input = `RFC2136_NAMESERVER=${knot.addr}\nRFC2136_TSIG_KEY=acme\nRFC2136_TSIG_SECRET=${knot.secret}\n`;
    for (const site of ['fra', 'ams']) await succeed(run(`ingress dns rfc2136 shop.test --to ${site}`, input));
    expect(await listed()).toEqual([fra.ip, ams.ip]);
    for (const host of cluster.hosts)
      await cluster.until(
        'the other site',
        async () => (await host.get<IngressView>('/v1/ingress')).dns?.names[0]?.ofSites,
      );
    expect((await succeed(run('ingress list --to ams'))).stdout).toContain(`${ams.ip}; site fra: ${fra.ip}`);
    await fra.switchOff();
    await expect.poll(listed, { interval: 500 }).toEqual([ams.ip]);
  });

  step('deploys the remaining site when asked to, which takes the jobs', async () => {
    expect(await run('status')).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('another one, add --to ams'),
    });
    cluster.sample('shop', { version: 'v3', manifest: manifest('ams, fra') });
    expect(await run('deploy')).toMatchObject({ code: 3, stderr: expect.stringContaining('add --to ams') });
    const { output } = await succeed(run('deploy --to ams --yes'));
    expect(output).toMatch(/fra runs the jobs too.*migrated/s);
  });

  step('takes the returning site back, and updates it with the next deployment', async () => {
    await fra.switchOn();
    await expect.poll(listed, { interval: 500 }).toEqual([fra.ip, ams.ip]);
    await cluster.until('the problem in the API', async () =>
      (await fra.overview()).problems.some(({ message }) => message.includes('run twice')),
    );
    const isReported = async () => (await run('status --to fra')).stdout.includes('The jobs of shop run twice');
    await cluster.until('the problem', isReported);
    expect((await succeed(run('deploy'))).stdout).toMatch(
      /^Site ams\nNothing has changed.*^Site fra\n(?!.*migrated)/ms,
    );
    expect(await pages()).toEqual([expect.stringContaining('v3'), expect.stringContaining('v3')]);
    expect(await jobSites()).toEqual(['ams', undefined]);
    await cluster.until('the same report in both', async () => {
      const [here, there] = (await fra.get<DatacentersView>('/v1/datacenters')).sites.map(
        ({ figures }) => figures?.apps,
      );
      return here?.shop !== undefined && isDeepStrictEqual(here, there);
    });
  });

  step('gives a site up without advice to remove the other', async () => {
    cluster.sample('shop', { version: 'v3', manifest: manifest().replace(/^sites:.*/, 'cluster: fra') });
    expect((await succeed(run('deploy --yes'))).stderr).toMatch(
      /site ams.*runs the jobs too.*apps remove shop --to ams/,
    );
    expect(await jobSites()).toEqual([undefined, undefined]);
    const { stderr } = await succeed(run('apps remove shop --to ams'));
    expect([stderr.includes('only the site ams'), stderr.includes('--to fra')]).toEqual([true, false]);
  });
});
