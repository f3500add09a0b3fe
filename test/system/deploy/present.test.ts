// Secrets and restrictions belong to the app, whichever release runs.
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { clusterObstacle, DeployCluster, type RunOptions } from '../../support/cluster/deploy-cluster.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const obstacle = clusterObstacle();
const open = 'memory: 32Mi\ntls: off\nupdate: {watch: 2s, drain: 5s}\n';
const closed = `${open}basic-auth: {anna: '$apr1$u6lTeWZd$W5KYK7r/sLkmJMs1vxam..'}\n`;
const authorization = `Basic ${btoa('anna:walnut')}`;

describe.skipIf(skipped(obstacle === null, 'present secrets', obstacle ?? ''))('an app', () => {
  const step = story();
  let cluster: DeployCluster;
  const ask = (path: string, headers = {}) => cluster.entry.http(`http://shop.apps.test${path}`, { headers });

  async function exits(expected: number, line: string, options: RunOptions = {}): Promise<string> {
    const { code, output } = await cluster.run(line.split(' '), options);
    expect(code, output).toBe(expected);
    return output;
  }

  const deploy = (expected: number, version: string, manifest: string, more = '') =>
    exits(expected, `deploy${more}`, { cwd: cluster.sample('shop', { version, manifest }) });

  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start();
    await exits(0, 'secrets import shop', { input: 'ADMIN=leaked\nGUEST=former\n' });
    await deploy(0, 'v1', open);
  }, 300_000);
  afterAll(() => cluster?.stop());

  step('has a new password before the first answer of its release', async () => {
    const load = cluster.load('http://shop.apps.test/', 50);
    await cluster.until('the load', async () => load.report.sent > 10);
    await deploy(0, 'v2', closed);
    const { versions, failures } = await load.stop();
    expect([Object.keys(versions), [...new Set(failures.map(({ result }) => result))]]).toEqual([['v1'], [401]]);
  });

  step('keeps its password and its present secrets in a rollback', async () => {
    await exits(0, 'secrets set shop ADMIN', { input: 'fresh' });
    await exits(0, 'secrets remove shop GUEST');
    await exits(0, 'rollback shop');
    const { body, headers } = await ask('/environ', { authorization });
    expect([headers['x-version'], (await ask('/')).status]).toEqual(['v1', 401]);
    expect(body.match(/^(?:ADMIN|GUEST)=.*/gm)).toEqual(['ADMIN=fresh']);
  });

  step('loses its password only with consent, which a script does not give', async () => {
    expect(await deploy(1, 'v3', open)).toMatch(/basic-auth.*--yes/s);
    expect((await ask('/')).status).toBe(401);
    await deploy(0, 'v3', open, ' --yes');
    expect((await ask('/')).status).toBe(200);
  });
});
