import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { singleAgent } from '../../src/client/single-agent.ts';
import { localSecret } from '../../src/client/tokens.ts';
import { json } from '../../src/http/route.ts';
import { type HttpServer, startHttp } from '../../src/http/server.ts';

let home: string;
let server: HttpServer;
let file: string;
beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), 'home-'));
  mkdirSync(join(home, '.config', 'stellwerk'), { recursive: true });
  file = join(home, '.config', 'stellwerk', 'tokens');
  vi.stubEnv('HOME', home);
  server = await startHttp({
    ...{ host: '127.0.0.1', port: 0, openTo: 'nobody', tokens: ['right'] },
    routes: [
      { method: 'GET', path: '/v1/status', access: 'read', summary: '', handle: ({ principal }) => json(principal) },
    ],
  });
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await server.stop();
  rmSync(home, { recursive: true });
});

const asked = async () => (await singleAgent(server.url).get('/v1/status')).status;

it('a command sends a readable token to a local agent that requires one', async () => {
  writeFileSync(file, 'viewer view other\nme admin right\n');
  expect(await asked()).toBe(200);
  writeFileSync(file, 'me admin outdated\n');
  expect(await asked()).toBe(401);
  writeFileSync(file, 'me nothing right\n');
  expect(await asked()).toBe(401);
});

it('a command sends no token to other hosts by default', () => {
  writeFileSync(file, 'right\n');
  expect(localSecret('http://127.0.0.1:8379')).toBe('right');
  expect(localSecret('http://localhost:8379')).toBe('right');
  expect(localSecret('http://[::1]:8379')).toBe('right');
  for (const url of ['http://10.0.0.1:8379', 'http://node2:8379', 'http://127.0.0.1.example:8379']) {
    expect(localSecret(url)).toBeNull();
  }
});
