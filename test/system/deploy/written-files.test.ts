// What becomes of the files that a program writes outside its volumes, with default settings.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import type { DiscardedFiles } from '../../../src/apps/storage/model/written.ts';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { clusterObstacle, DeployCluster, type RunOptions } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { withLibraries } from '../../support/libraries.ts';
import { sampleServer } from '../../support/sample.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently } from './deployed-shop.ts';

const obstacle = clusterObstacle();
const quick = 'image: ./image.tar\nmemory: 32Mi\nport: 8080\ntls: off\nupdate: {watch: 1s, drain: 5s}\n';

describe.skipIf(skipped(obstacle === null, 'written files', obstacle ?? ''))('written files', () => {
  const step = story();
  let cluster: DeployCluster;
  const at = (name = ''): string => join(cluster.home, 'diary', name);

  async function exits(expected: number, line: string, options: RunOptions = {}): Promise<string> {
    const { code, output } = await cluster.run(line.split(' '), { cwd: at(), ...options });
    expect(code, output).toBe(expected);
    return output;
  }

  const inside = async (script: string, name = 'diary'): Promise<string> =>
    (await cluster.run(['exec', name, '--', 'sh', '-c', script])).stdout.trim();
  const rows = (): Promise<string> => inside('cat /data/app.sqlite');
  const instances = async () => (await cluster.app('diary')).processes[0]?.instances ?? [];
  const reported = (field: 'hasData' | 'isBlank', count = 1) =>
    cluster.until(
      field,
      async () => (await instances()).filter((each) => each[field] && each.state === 'ready').length === count,
    );

  async function project(version: string, config: object = {}, keys = '', seed = 'of the image'): Promise<void> {
    ensureText(at('stellwerk.yaml'), quick + keys);
    await writeArchive(at('image.tar'), { Cmd: ['/server'], Env: ['PATH=/bin'], ...config }, [
      ...withLibraries(['/bin/busybox']),
      ...['sh', 'cat', 'test'].map((name) => ({ name: `bin/${name}`, type: 'link', linkname: 'bin/busybox' }) as const),
      { name: 'server', mode: 0o755, content: readFileSync(sampleServer()) },
      { name: 'settings', content: `VERSION=${version}\n` },
      { name: 'data/seed', content: seed },
    ]);
  }

  beforeAll(async () => {
    cluster = new DeployCluster(2);
    await cluster.start();
    await project('v1');
    await exits(0, 'deploy');
  }, 300_000);
  afterAll(() => cluster?.stop());

  step('the only instance is replaced without a pause while it has written nothing', async () => {
    expect(await instances()).toHaveLength(1);
    const load = cluster.load('http://diary.apps.test/', 20);
    await reported('isBlank');
    await exits(0, 'secrets set KEY', { input: 'one' });
    await reported('isBlank');
    await exits(0, 'restart diary');
    expect((await load.stop()).failures).toEqual([]);
  });

  step('outlast a changed secret, a crash and a restart', async () => {
    await inside('echo monday > /data/app.sqlite; : > /marker');
    await exits(0, 'secrets set KEY', { input: 'two' });
    const state = 'cat /data/app.sqlite; test -e /marker && echo $KEY';
    expect(await inside(state)).toBe('monday\ntwo');
    const { host = '', container = '' } = (await instances())[0] ?? {};
    const pid = await cluster.host(host).pidOf(container);
    process.kill(pid, 'SIGKILL');
    await cluster.until('the next run', async () => (await cluster.host(host).pidOf(container)) !== pid);
    await expect.poll(() => inside(state), patiently).toBe('monday\ntwo');
    await exits(0, 'restart diary');
    expect(await inside(state)).toBe('monday\ntwo');
  });

  step('return to the former release if the one with the new secret fails', async () => {
    await exits(1, 'secrets set EXIT', { input: '3' });
    await expect.poll(rows, patiently).toBe('monday');
  });

  step('are not discarded without consent', async () => {
    await reported('hasData');
    const { host } = (await instances())[0] ?? {};
    await project('v2');
    for (const line of ['deploy', 'scale web=0', 'restart diary --fresh', `hosts drain ${host}`, 'apps remove diary'])
      expect(await exits(1, line), line).toMatch(/\/data \(1 file.*--yes/s);
    const { value } = await cluster.act('diary', { action: 'scale', process: 'web', instances: 0 });
    expect(JSON.stringify(value)).toContain('discardFiles');
    expect(await rows()).toBe('monday');
  });

  step('are reported if two instances have their own', async () => {
    await exits(0, 'scale web=2');
    const other = (await instances()).find(({ hasData }) => !hasData);
    await inside('echo tuesday > /data/app.sqlite', `diary/${other?.name}`);
    await expect.poll(async () => (await cluster.run(['status'])).output, patiently).toContain('their own data');
    await inside('busybox rm /data/app.sqlite', `diary/${other?.name}`);
    await reported('hasData');
    await exits(0, 'scale web=auto');
    expect(await rows()).toBe('monday');
  });

  step('can be fetched after they were discarded', async () => {
    await exits(0, 'deploy --yes');
    expect(await rows()).toBe('');
    const host = cluster.entry;
    const found = await cluster.until('the discarded files', async () => {
      const { discarded } = await host.get<{ discarded: DiscardedFiles[] }>('/v1/apps/diary/written?discarded');
      return discarded[0];
    });
    expect(await exits(0, 'status diary')).toContain(`apps files diary --fetch ${found.id}`);
    const fetch = `${stellwerk.join(' ')} apps files diary --fetch ${found.id} | tar -xO ./data/app.sqlite`;
    expect(await cluster.exec(['sh', '-c', fetch], { on: host.number })).toMatchObject({ code: 0, stdout: 'monday\n' });
  });

  step('are named if the first ones arrive during an update', async () => {
    await project('late');
    ensureText(at('stellwerk.yaml'), quick.replace('watch: 1s', 'watch: 15s'));
    const [old] = await instances();
    const deploying = exits(4, 'deploy');
    await cluster.until('the new instance', async () => (await instances()).length === 2);
    await inside('echo late > /data/app.sqlite', `diary/${old?.name}`);
    expect(await deploying).toContain('stellwerk apps files diary');
  });

  step('move into the volume of a new VOLUME, which jobs get too', async () => {
    await inside('echo friday > /data/app.sqlite');
    await reported('hasData');
    await project('failing', { Volumes: { '/data': {} }, Cmd: ['/bin/busybox', 'timeout', '4', '/server'] });
    ensureText(at('stellwerk.yaml'), quick.replace('watch: 1s', 'watch: 60s'));
    expect(await exits(1, 'deploy')).toContain('stellwerk volumes export diary/web-data');
    await expect.poll(rows, patiently).toBe('friday');
    const job = 'jobs: {count: {run: [/bin/cat, /data/app.sqlite], at: "@daily"}}\n';
    await project('v3', { Volumes: { '/data': {} } }, job);
    expect(await exits(1, 'deploy')).toContain('has the writes of a failed release');
    await exits(0, 'deploy --yes');
    expect(await inside('cat /data/app.sqlite /data/seed')).toBe('friday\nof the image');
    await project('v4', { Volumes: { '/data': {} } }, job);
    await exits(0, 'deploy');
    expect(await rows()).toBe('friday');
    expect(await exits(0, 'jobs run diary count')).toContain('friday');
  });

  step('of the image that such a volume would hide are a question', async () => {
    await project('v5', { Volumes: { '/data': {} } }, '', 'changed');
    expect(await exits(1, 'deploy')).toMatch(/changes \/data\/seed.*image-volumes: false/);
  });

  step('are to be added to a volume that has other files, and not imported', async () => {
    await project('v6');
    await exits(0, 'deploy --yes');
    await inside('echo sunday > /data/new.sqlite');
    await reported('hasData');
    await project('v7', { Volumes: { '/data': {} } });
    expect(await exits(1, 'deploy')).toMatch(/"web-data" already has other files.*exec diary\/web -- tar -xkC \/data /);
  });

  step('leave the secrets after the removal of their app, which says so', async () => {
    expect(await exits(0, 'apps remove diary --volumes --yes')).toContain('stellwerk secrets list diary');
    expect(await exits(0, 'secrets list diary')).toContain('KEY');
    await exits(0, 'secrets remove diary KEY');
    expect(await exits(0, 'secrets list diary')).not.toContain('KEY');
  });
});
