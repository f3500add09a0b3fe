import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { unfitSourceVolumes } from '../../../src/apps/deployment/check/data-source.ts';
import { deploy } from '../../../src/apps/deployment/deploy.ts';
import { Report, type ReportEvent } from '../../../src/apps/deployment/report.ts';
import { deployRequest } from '../../../src/apps/project/deploy-request.ts';
import { connectCluster } from '../../../src/client/cluster.ts';
import { json, type Route } from '../../../src/http/route.ts';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { ModelCluster, releaseOf } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const manifest = 'image: ./image.tar\nport: 8000\ntls: off\ninstances: 1\nupdate: {watch: 1s}\n';

async function deployed(keys = '', routes: readonly Route[] = []) {
  const commands = await modelCommands(new ModelCluster(1), { routes, people: { anna: 'act:api' } });
  const write = (more: string) => commands.folder('shop', { 'stellwerk.yaml': manifest + more });
  const cwd = write(keys);
  await writeArchive(join(cwd, 'image.tar'), { Cmd: ['/server'] }, [{ name: 'server', mode: 0o755, content: 'v1' }]);
  const exits = (code: number, line: string, input = '') => commands.exits(code, line, { cwd, input });
  await exits(0, 'deploy');
  return { ...commands, exits, write, cwd };
}

function verification(answer: () => unknown): Route {
  return {
    method: 'POST',
    path: '/v1/apps/:app/verify-images',
    access: 'act',
    summary: 'from the test',
    handle: async () => json(await answer()),
  };
}

it.each([
  ['apps stop --yes', 'shop was stopped by root. Start it first: stellwerk apps start shop'],
  ['apps lock --reason audit', 'shop is locked by root: audit\nTo release the lock: stellwerk apps unlock shop'],
])('after "%s", deploy refuses before it builds, and a plan is still shown', async (line, text) => {
  const { exits, cwd } = await deployed();
  await exits(0, line);
  expect(await exits(1, 'deploy --plan')).toContain(`shop would be refused: ${text}`);
  rmSync(join(cwd, 'image.tar'));
  expect(await exits(1, 'deploy')).toContain(`${text}\nNothing was sent.`);
});

it('advises no start of an app that an upgrade has stopped, and says what a start ends', async () => {
  const { exits, clock } = await deployed();
  await clock.press({ role: 'shop', action: 'stop', token: 'a', reason: 'the upgrade of db' });
  for (const line of ['deploy', 'deploy --release r1', 'secrets set KEY'])
    expect(await exits(1, line, 'one'), line).toContain('for the upgrade of db. It starts again by itself');
  expect(await exits(0, 'apps start')).toContain('this ends the upgrade of db');
});

it('a start fails if somebody stops the app before it is ready', async () => {
  const { exits, clock, model } = await deployed();
  await exits(0, 'apps stop --yes');
  const { sleep } = clock;
  vi.spyOn(clock, 'sleep').mockImplementation(async (ms) => {
    if (model.state.apps.shop?.starting) await clock.press({ role: 'shop', action: 'stop', by: 'anna' });
    return sleep.call(clock, ms);
  });
  expect(await exits(1, 'apps start')).toContain('anna has stopped shop in the meantime');
});

it.each(['rollback', 'deploy --release r1 --strict'])('"%s" warns of an address that it loses', async (line) => {
  const { exits, write } = await deployed('http: a.example.test\n');
  write('http: [a.example.test, b.example.test]\n');
  await exits(0, 'deploy');
  expect(await exits(0, `${line} --json`)).toContain(
    '"text":"shop loses the address b.example.test.","code":"address-lost"',
  );
});

it.each(['rollback shop r9', 'rollback --with-data', 'rollback nothing', 'deploy --release r9'])(
  '"%s --json" ends with an event for its refusal',
  async (line) => {
    const { run, cwd } = await deployed();
    const { code, stdout, stderr } = await run(`${line} --json`, { cwd });
    const last = JSON.parse(stdout.trim().split('\n').at(-1) || 'null');
    expect([code, last]).toEqual([1, { kind: 'error', message: expect.stringMatching(/\w/) }]);
    expect(stderr).toContain(last.message);
  },
);

it('a second rollback checks the release to which it returns', async () => {
  const { exits, write } = await deployed('http: a.example.test\n');
  for (const more of ['', 'environ: {A: b}\n']) {
    write(`http: [a.example.test, b.example.test]\n${more}`);
    await exits(0, 'deploy');
  }
  await exits(0, 'rollback');
  expect(await exits(0, 'rollback')).toContain('shop loses the address b.example.test.');
});

it('a lock holds a kept release, but neither its repetition nor a rollback', async () => {
  const { exits, write } = await deployed();
  write('environ: {A: b}\n');
  await exits(0, 'deploy');
  await exits(0, 'apps lock --reason audit');
  expect(await exits(1, 'deploy --release r1')).toContain('shop is locked by root');
  await exits(0, 'deploy --release r2');
  await exits(0, 'rollback');
});

it('an unchanged promotion warns of an ended connection', async () => {
  const { exits, write, run, cwd } = await deployed();
  await exits(0, 'deploy api');
  write('reaches: [api/web]\n');
  for (const line of ['deploy --stage qa', 'releases promote qa', 'apps remove api']) await exits(0, line);
  const planned = await exits(0, 'releases promote qa --plan --json');
  expect(planned).toContain('"ended":["api/web"]');
  expect(planned).not.toContain('connection-ended');
  write('');
  // Without the right to act on shop, this does not open the connection again.
  expect((await run('deploy api', { cwd, as: 'anna' })).code).toBe(0);
  expect(await exits(0, 'releases promote qa')).toContain('stellwerk connections allow shop api/web');
});

it.each(['secrets set OTHER', 'rollback', 'deploy --release r1'])('"%s" needs sound images', async (line) => {
  const lost: string[] = [];
  const { exits, app, write } = await deployed('', [verification(() => ({ lost }))]);
  write('environ: {A: b}\n');
  await exits(0, 'deploy');
  lost.push('/apps/shop/image');
  expect(await exits(1, line, 'two')).toContain('No host has a sound copy');
  expect((await app('shop')).release).toBe(2);
  expect(await exits(0, 'secrets list')).not.toContain('OTHER');
});

describe('--data-from', () => {
  const seed = { app: 'shop', name: 'a', host: 'h1', state: 'ready', obstacle: null };

  it.each([
    [['a'], [], [seed], []],
    [['a', 'b', 'c'], ['b'], [seed], ['note data-kept', 'warning data-missing']],
    [['b'], [], [], ['error data-source']],
    [['a'], [], [{ ...seed, state: 'lost' }], ['error data-unavailable']],
    [['a'], [], [{ ...seed, obstacle: 'no pool' }], ['error data-unavailable']],
  ])('for the volumes %j, of which %j have data: %#', (used, kept, seeds, expected) => {
    const found = unfitSourceVolumes({
      session: { app: 'shop_qa', options: {} },
      release: releaseOf('a'),
      dataSource: { app: 'shop', offered: ['a'], used, kept, seeds },
    } as never);
    expect(found.map(({ severity, code }) => `${severity} ${code}`)).toEqual(expected);
  });
});

describe('a change of secrets', () => {
  it('that the scheduler would refuse uploads nothing', async () => {
    const { exits, write, model } = await deployed();
    await exits(0, 'secrets set KEY', 'one');
    write('secret-files: {/run/secrets/key: KEY}\n');
    await exits(0, 'deploy');
    const before = Object.keys(model.releases.shop ?? {});
    expect(await exits(1, 'secrets remove KEY')).toContain('Nothing was sent.');
    expect(Object.keys(model.releases.shop ?? {})).toEqual(before);
  });

  it('does not undo an update that begins during its checks', async () => {
    let meanwhile = async (): Promise<unknown> => ({});
    const { exits, clock, write } = await deployed('', [verification(() => meanwhile())]);
    write('environ: {A: b}\n');
    await exits(0, 'deploy');
    meanwhile = () => clock.press({ role: 'shop', action: 'deploy', release: 1 });
    expect(await exits(1, 'secrets set KEY', 'two')).toContain('r1 of shop by root has come first');
  });
});

it('a program deploys any folder without the standard streams, and gets the code of a refusal', async () => {
  const { access, cwd, write, exits, app, folder } = await deployed();
  vi.stubEnv('XDG_CACHE_HOME', folder('cache', {}));
  const cluster = await connectCluster(access, []);
  const streams = [process.stdout, process.stderr].map((stream) => vi.spyOn(stream, 'write'));
  onTestFinished(() => {
    cluster.close();
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  });
  const events: ReportEvent[] = [];
  const common = {
    report: new Report({ write: (event) => events.push(event) }),
    options: { ...access, json: false, wait: true },
  };
  const connect = async (name: string) => ({ ...common, app: name, cluster });
  const connections = {
    ...common,
    folder: cwd,
    connect,
    connectToProject: connect,
    connectAt: () => connect,
    clusterAt: async () => cluster,
  };
  const request = deployRequest(undefined, { builder: 'vagga', cache: true, verbose: false });
  write('environ: {MODE: live}\n');
  expect(await deploy(connections, request)).toBe(0);
  expect(events.at(-1)).toMatchObject({ kind: 'result', outcome: 'done' });
  expect((await app('shop')).release).toBe(2);
  for (const stream of streams) expect(stream).not.toHaveBeenCalled();
  write('secrets: [KEY]\n');
  await expect(deploy(connections, request)).rejects.toMatchObject({
    message: expect.stringMatching(/^the secret KEY .* stellwerk secrets set shop KEY$/),
    cause: { code: 'secret-missing' },
  });
  await exits(0, 'apps lock --reason audit');
  await expect(deploy(connections, request)).rejects.toMatchObject({ cause: { code: 'app-held' } });
});
