import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { generateKey, privateKeyText } from '../../../src/ssh/private-key.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { runInProcess } from '../../support/in-process.ts';
import { modelCommands } from '../../support/model-commands.ts';
import { scratchFolder } from '../../support/scratch.ts';
import { remoteCommands } from '../remote-samples.ts';

const hostile = 'a\x1b[2J\x1b]0;T2\x07\r\x9b2Jb';
const control = /[^\P{Cc}\n\t]/u;

it('the reason of a lock reaches no terminal with its control characters, but JSON keeps them', async () => {
  const { run, exits, project } = await modelCommands();
  const cwd = project('shop', {});
  await exits(0, 'deploy', { cwd });
  await exits(0, `apps lock --reason ${hostile}`, { cwd });
  project('shop', { 'more.txt': 'more' });
  const refusal = await exits(1, 'deploy', { cwd });
  expect(refusal).toContain('shop is locked by root: a [2J');
  expect(refusal).not.toMatch(control);
  const { stdout } = await run('apps list --json', { cwd });
  expect(stdout).not.toMatch(control);
  expect(JSON.parse(stdout).apps[0].lock.reason).toBe(hostile);
});

const server = createServer((_request, reply) => {
  reply.writeHead(409, { 'content-type': 'application/json' }).end(JSON.stringify({ error: hostile }));
});
const home = scratchFolder('terminal-');
const cwd = join(home.dir, 'shop');
beforeAll(async () => {
  const { certificate, key } = selfSigned('DNS:shop.test');
  for (const [name, text] of Object.entries({ 'index.html': '', 'chain.pem': certificate, 'key.pem': key }))
    ensureText(join(cwd, name), text);
  ensureText(join(home.dir, '.ssh/id_ed25519'), privateKeyText(generateKey()), 0o600);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
  home.remove();
});

it.each(remoteCommands)('$name cleans what it prints', async ({ name, args }) => {
  // `exec` and `db console` end the process.
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  onTestFinished(() => exit.mockRestore());
  const to = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { output } = await runInProcess(
    [...name.split(' '), '--to', to, ...args],
    { cwd, env: { HOME: home.dir, PATH: process.env.PATH }, input: 'value' },
    {},
  );
  expect(output).toContain('a [2J');
  expect(output).not.toMatch(control);
});
