import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { decode } from 'cborg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { freePort } from '../../support/free-port.ts';
import { until } from '../../support/until.ts';

/** The content of a package. None of it may need node_modules. */
const parts = ['bin', 'dist', 'prebuilds', 'keys', 'examples', 'package.json'];

let folder: string;
let installed: string;
let agent: ChildProcess | null = null;

function install(): void {
  for (const part of parts) {
    cpSync(join(packageRoot(), part), join(installed, part), {
      recursive: true,
      filter: (path) => !path.endsWith('.map'),
    });
  }
}

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'self-contained-'));
  installed = join(folder, 'lib');
  install();
});
afterAll(async () => {
  if (agent !== null && agent.exitCode === null) {
    const gone = new Promise((resolve) => agent?.once('exit', resolve));
    agent.kill('SIGTERM');
    await gone;
  }
  rmSync(folder, { recursive: true, force: true });
});

const scheduler = `return { scheduler = function(input)
  return { schedule = { nodes = {}, changes = {}, state = {} } }
end }`;
const query = `return {
  query = function(asked)
    if asked.path == '/endless' then string.find(string.rep('a', 40), string.rep('a*', 40) .. 'b') end
    return { path = asked.path }
  end,
}`;

async function startAgent(): Promise<string> {
  const config = join(folder, 'config');
  mkdirSync(join(config, 'scheduler', 'v1'), { recursive: true });
  writeFileSync(join(config, 'scheduler', 'v1', 'main.lua'), scheduler);
  writeFileSync(join(config, 'scheduler', 'v1', 'query.lua'), query);
  const port = await freePort();
  const words = ['agent', '--port', String(port), '--config-dir', config, '--debug-force-leader'];
  const folders = ['storage', 'log', 'carbon'].flatMap((name) => [`--${name}-dir`, join(folder, name)]);
  agent = spawn(join(installed, 'bin/stellwerk'), [...words, ...folders], { stdio: ['ignore', 'inherit', 'inherit'] });
  const url = `http://127.0.0.1:${port}`;
  await until(async () => (await fetch(`${url}/ready`)).ok, { what: 'the agent is ready', retryErrors: true });
  return url;
}

describe('an installation without node_modules', () => {
  it.each([
    ['stellwerk', '--version'],
    ['stellwerk', 'doctor'],
    ['stellwerk', 'lithos', 'tree', '--help'],
    ['stellwerk', 'cantal', '--help'],
    ['stellwerk', 'verwalter', '--help'],
    ['vagga', '--version'],
  ])('has %s %s %s', (name, ...words) => {
    const { status, stderr } = spawnSync(join(installed, 'bin', name), words, { cwd: folder, encoding: 'utf8' });
    expect(stderr).toBe('');
    expect(status).toBe(0);
  });

  it('has an agent that loads no files later, because they may belong to another version by then', async () => {
    const url = await startAgent();
    rmSync(installed, { recursive: true });
    onTestFinished(install);

    const page = await fetch(url);
    expect([page.status, await page.text()]).toEqual([200, expect.stringContaining('<html')]);
    const promql = await fetch(`${url}/api/v1/query?query=1%2B1`);
    expect(await promql.json()).toMatchObject({ status: 'success', data: { result: [expect.anything(), '2'] } });
    const graphql = await fetch(`${url}/graphql`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ query: '{ status { hostname } }' }),
    });
    expect(await graphql.json()).toMatchObject({ data: { status: { hostname: expect.any(String) } } });
    // The HTTP thread loads this encoder.
    const cbor = await fetch(`${url}/health.cbor`);
    expect(decode(new Uint8Array(await cbor.arrayBuffer()))).toMatchObject({ ok: true });
    // If a thread is blocked in a library call, it is ended, and the next query starts a new one.
    const ask = async (path: string) => {
      const reply = await fetch(`${url}/v1/query/${path}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: 'null',
      });
      return [reply.status, await reply.json()];
    };
    expect(await ask('endless')).toEqual([
      500,
      { error: expect.stringContaining('within one library call'), code: 'internal' },
    ]);
    expect(await ask('again')).toEqual([200, { path: '/again' }]);
    // The shutdown writes a snapshot, which needs the addon.
    const exitCode = new Promise((resolve) => agent?.once('exit', resolve));
    agent?.kill('SIGTERM');
    expect(await exitCode).toBe(0);
  });
});
