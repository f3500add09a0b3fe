// Deploys examples and generated Dockerfiles on Docker Hub's images. Other tests replace these images by local programs.
import { spawn } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { downloadEnv } from '../../support/node.ts';
import { follow, succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { workspaces } from './workspaces.ts';

const isWanted = Boolean(process.env.STELLWERK_OFFICIAL_IMAGES);
const isSkipped = skipped(isWanted, 'examples on the official images', 'set STELLWERK_OFFICIAL_IMAGES=1 to pull them');
const timeout = 900_000;

describe.skipIf(isSkipped)('on the official images', { timeout }, () => {
  let cluster: DeployCluster;
  beforeAll(() => {
    cluster = new DeployCluster(3);
    return cluster.start();
  }, timeout);
  afterAll(() => cluster?.stop(), timeout);

  async function deploy(app: string, files: Readonly<Record<string, string>> = {}): Promise<void> {
    const cwd = join(cluster.home, app);
    cpSync(join(packageRoot(), 'examples/deploy', app), cwd, { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
    await deployIn(cwd);
  }

  /** Runs outside the network of the cluster, which has no route to the registry. */
  async function deployIn(cwd: string): Promise<void> {
    const env = { ...downloadEnv, HOME: cluster.home, XDG_CONFIG_HOME: undefined, XDG_CACHE_HOME: undefined };
    const words = [...stellwerk.slice(1), 'deploy', '--to', cluster.entry.addr];
    await succeed(follow(spawn(process.execPath, words, { cwd, env, timeout })));
  }

  const page = async (app: string, path = '/'): Promise<string> =>
    (await cluster.entry.http(`http://${app}.apps.test${path}`)).body;

  it.each(['oci', 'dockerfile'])('the example %s serves its page', async (app) => {
    await deploy(app);
    expect(await page(app)).toContain('Hello from');
  });

  it.each(Object.entries(workspaces))('the member %s of a workspace needs no Dockerfile', async (app, files) => {
    const root = join(cluster.home, `${app}-workspace`);
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), text);
    }
    writeFileSync(join(root, app, 'name.txt'), app);
    await deployIn(join(root, app));
    expect(await page(app)).toBe(`Hello from ${app}`);
  });

  it('the example compose passes an upload through Node.js, Redis and PostgreSQL', async () => {
    await deploy('compose', { '.env': 'POSTGRES_PASSWORD=correct-horse-4711\nUPLOAD_TOKEN=first\n' });
    const upload = { method: 'POST', headers: { authorization: 'Bearer first' }, body: 'one two three' };
    expect(await cluster.entry.http('http://compose.apps.test/documents', upload)).toMatchObject({ status: 201 });
    await cluster.until('the count', async () => (await page('compose', '/documents')) === '1: 3 words\n');
    await cluster.until('the total', async () => (await page('compose', '/total')) === '3\n');
  });

  it('the example scaling serves its page, with the values of cpu for smaller hosts', async () => {
    const read = (name: string): string => readFileSync(join(packageRoot(), 'examples/deploy/scaling', name), 'utf8');
    const manifest = read('stellwerk.yaml').replace(/cpu: ([\d.]+)/g, (_, cores) => `cpu: ${cores / 10}`);
    await deploy('scaling', { 'stellwerk.yaml': manifest });
    expect(await page('scaling')).toBe(read('www/index.html'));
  });
});
