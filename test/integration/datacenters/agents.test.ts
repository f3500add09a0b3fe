import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { constants, deflateRawSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { DatacentersView } from '../../../src/datacenters/api.ts';
import { playedSite } from '../../datacenters/played-site.ts';
import { until } from '../../support/until.ts';
import { startAgents, type TestAgent, type TestAgents } from '../../web/agents.ts';
import { program } from '../../web/schedulers.ts';

/** Empty, so that the included scheduler runs. */
const config = mkdtempSync(join(tmpdir(), 'datacenters-config-'));
afterAll(() => rmSync(config, { recursive: true }));

function linkAddr({ origin }: TestAgent): string {
  const { hostname, port } = new URL(origin);
  return `${hostname}:${Number(port) + 4}`;
}

async function viewOf(agent: TestAgent): Promise<DatacentersView> {
  return (await agent.get('/v1/datacenters')) as DatacentersView;
}

function stellwerk(words: readonly string[], input = ''): Promise<{ code: number; output: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [program, ...words], (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
    ).stdin?.end(input);
  });
}

function play(site: string, addr: string, key: Uint8Array) {
  const played = playedSite(site, addr, key);
  onTestFinished(played.stop);
  return played;
}

describe('agents with the options of a data centre', () => {
  const folder = mkdtempSync(join(tmpdir(), 'datacenters-'));
  const keyFile = join(folder, 'datacenters.key');
  const key = randomBytes(32);
  let fra: TestAgents;
  let agent: TestAgent;

  beforeAll(async () => {
    writeFileSync(keyFile, `${key.toString('hex')}\n`, { mode: 0o600 });
    fra = await startAgents(['frankfurt-1', 'frankfurt-2'], config, [
      '--datacenter',
      'fra',
      '--datacenter-key-file',
      keyFile,
    ]);
    agent = fra.all[0] as TestAgent;
    await until(async () => ((await agent.get('/v1/overview')) as { schedule: unknown }).schedule !== null);
  });

  afterAll(async () => {
    await fra?.stop();
    rmSync(folder, { recursive: true });
  });

  test('accept a link on any host, and pass requests to the scheduler and figures to the metrics', async () => {
    const sites = fra.all.map((each, index) => play(`site-${index}`, linkAddr(each), key));
    for (const site of sites) site.say({ requests: { fra: { web: { instances: 4, lease_ms: 60_000 } } } });
    for (const each of fra.all) await until(async () => (await viewOf(each)).deals.length === 2);
    const ofAll = async (path: string) => JSON.stringify(await Promise.all(fra.all.map((each) => each.get(path))));
    await until(async () => (await ofAll('/v1/scheduler_input')).includes('"requests":{"web":{"instances":4'));
    await until(async () => (await ofAll('/v1/metrics?pattern=^bytes_received$')).includes('site-1'));
    await until(() => sites.every((site) => site.view().sites[1]?.figures?.memory != null));
  });

  test('refuse and count a wrong key, and name its source', async () => {
    const refused = async () => Math.max(...(await Promise.all(fra.all.map(viewOf))).map((view) => view.refused));
    const strangers = fra.all.map((each) => play('nyc', linkAddr(each), randomBytes(32)));
    await until(async () => (await refused()) > 0 && strangers.every(({ view }) => view().problems.length > 0));
    expect(strangers[0]?.view().problems).toEqual([
      `${linkAddr(agent)}: it does not accept the key of the played site`,
    ]);
    expect((await viewOf(agent)).sites.map(({ name }) => name)).not.toContain('nyc');
  });

  test('refuse another site with the same name, which is a problem on both sides', async () => {
    const twin = play('fra', linkAddr(agent), key);
    await until(() => twin.view().problems.join().includes('also called fra'));
    await until(async () => JSON.stringify(await agent.get('/v1/problems')).includes('also called fra'));
  });

  test('show no name of a host, role or site to a listener', async () => {
    const recorded: Buffer[] = [];
    const [host = '', port] = linkAddr(agent).split(':');
    const listener = createServer((near) => {
      const far = connect(Number(port), host);
      for (const each of [near, far]) each.on('data', (chunk) => recorded.push(chunk)).on('error', () => {});
      near.pipe(far).pipe(near);
    }).listen(0, '127.0.0.1');
    await once(listener, 'listening');
    onTestFinished(() => void listener.close());
    const site = play('amsterdam', `127.0.0.1:${(listener.address() as AddressInfo).port}`, key);
    site.say({ roles: { billing: { running: 1 } } });
    await until(async () => site.isLinked() && JSON.stringify(await viewOf(agent)).includes('billing'));
    expect(Buffer.concat(recorded).toString('latin1')).not.toMatch(/amsterdam|frankfurt|billing|leading-host|hello/);
  });

  test('close a link with an oversized message, and stay usable under idle connections', async () => {
    const site = play('sin', linkAddr(agent), key);
    const dial = async (to: TestAgent) => {
      const socket = site.port.dial(linkAddr(to), () => {});
      await once(socket, 'secureConnect');
      return socket.resume();
    };
    for (const line of [randomBytes(1 << 20).toString('hex'), ' '.repeat(100 << 20)]) {
      for (const each of fra.all) {
        // The agent also closes silent connections, but it would close the older one first.
        const silent = await dial(each);
        const socket = await dial(each);
        socket.write(deflateRawSync(line, { finishFlush: constants.Z_SYNC_FLUSH }));
        await new Promise((resolve) => socket.once('close', resolve));
        expect(silent.readableEnded || silent.destroyed).toBe(false);
        silent.destroy();
      }
    }
    const [host = '', port] = linkAddr(agent).split(':');
    const idle = Array.from({ length: 1_000 }, () =>
      connect(Number(port), host)
        .on('error', () => {})
        .resume(),
    );
    onTestFinished(() => {
      for (const socket of idle) socket.destroy();
    });
    await until(() => idle.filter(({ destroyed }) => !destroyed).length <= 64);
    await until(play('late', linkAddr(agent), key).isLinked);
    expect(await agent.get('/all_peers')).toMatchObject({ peers: [{ hostname: 'frankfurt-2' }] });
  });

  test('drop the gossip of a host of another data centre with the same cluster key', async () => {
    const same = ['--cluster-key-file', join(fra.folder, 'key'), '--join', new URL(agent.origin).host];
    const ams = await startAgents(['amsterdam-1'], config, [
      ...same,
      '--machine-id',
      'a'.repeat(32),
      '--datacenter',
      'ams',
    ]);
    onTestFinished(ams.stop);
    type Gossip = { packets: { refused: Record<string, number> } };
    await until(
      async () => Number(((await agent.get('/v1/gossip')) as Gossip).packets.refused['other-datacenter']) > 0,
    );
    expect(await agent.get('/all_peers')).toMatchObject({ peers: [{ hostname: 'frankfurt-2' }] });
  });

  test('read the key file again on SIGHUP, and close links with a removed key', async () => {
    const old = play('old', linkAddr(agent), key);
    await until(old.isLinked);
    const next = randomBytes(32);
    onTestFinished(async () => {
      writeFileSync(keyFile, `${key.toString('hex')}\n`);
      agent.reload();
      const again = playedSite('again', linkAddr(agent), key);
      await until(again.isLinked).finally(again.stop);
    });
    writeFileSync(keyFile, `${next.toString('hex')}\n`);
    agent.reload();
    await until(() => old.view().sites[1]?.state === 'silent');
    await until(play('new', linkAddr(agent), next).isLinked);
    expect(JSON.stringify(await viewOf(agent))).not.toContain(next.toString('hex'));
  });

  test.each([
    [['--datacenter', 'Frankfurt'], 2, 'lower-case letters'],
    [['--datacenter-join', '127.0.0.1:1'], 3, 'need the name of this data centre'],
  ])('do not start with %j', async (words, code, text) => {
    const { port } = new URL(fra.all[1]?.origin ?? '');
    const dirs = ['config', 'carbon', 'storage', 'log'].flatMap((name) => [`--${name}-dir`, join(folder, name)]);
    const ran = await stellwerk(['agent', '--host', '127.0.0.3', '--port', port, ...dirs, ...words]);
    expect(ran).toEqual({ code, output: expect.stringContaining(text) });
  });
});

test('stellwerk sites names, links, changes the key, survives a restart, forgets and unlinks', {
  timeout: 180_000,
}, async () => {
  const [fra, ams] = await Promise.all([
    startAgents(['f1'], config),
    startAgents(['a1'], config, ['--machine-id', 'a'.repeat(32)]),
  ]);
  onTestFinished(async () => void (await Promise.all([fra.stop(), ams.stop()])));
  const [f1, a1] = [fra.all[0], ams.all[0]] as [TestAgent, TestAgent];
  const sites = (site: TestAgents, words: string, input = '') =>
    stellwerk(
      ['sites', ...words.split(' '), '--to', site.all[0]?.origin ?? '', '--token-file', join(site.folder, 'token')],
      input,
    );
  const keyIn = ({ output }: { output: string }) => /[0-9a-f]{64}/.exec(output)?.[0] ?? '';
  const states = async () => (await viewOf(f1)).sites.map(({ state }) => state).join();

  expect((await sites(fra, 'list')).output).toContain('not linked');
  const named = await sites(fra, 'name fra');
  expect(named.output).toContain(`join --name NAME ${linkAddr(f1)}`);
  expect(await sites(ams, `join --name ams ${linkAddr(f1)}`, 'secret')).toEqual({
    code: 1,
    output: expect.stringContaining('hex digits'),
  });
  expect(await sites(ams, `join --name ams ${linkAddr(f1)}`, keyIn(named))).toEqual({
    code: 0,
    output: expect.stringMatching(/^fra +reachable/m),
  });
  expect((await sites(fra, 'name paris')).output).toContain('is called fra');
  expect(
    (
      await fetch(`${f1.origin}/v1/link`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '{}',
      })
    ).status,
  ).toBe(401);

  const next = keyIn(await sites(fra, 'key --new'));
  await sites(ams, 'key --ask --drop-old', next);
  await sites(fra, 'key --drop-old');
  await f1.kill();
  await fra.restart(0);
  await until(async () => (await states()) === 'here,reachable');
  expect((await sites(fra, 'key')).output).toBe(`${next}\n`);

  await sites(ams, 'off');
  expect([(await viewOf(a1)).self, await a1.get('/status')]).toMatchObject([null, { datacenter: null }]);
  await until(async () => (await states()) === 'here,silent');
  await sites(fra, 'remove ams');
  await until(async () => (await states()) === 'here');
});
