import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { needsSudoService, runBySudoService } from '../../src/verwalter/render/sudo-service.ts';

/**
 * Tests how answers of stellwerk-sudo@.service are handled. The tests of the installed package cover the service
 * itself.
 */
describe('a program that sudo starts in a unit of its own', () => {
  const dir = mkdtempSync(join(tmpdir(), 'sudo-'));
  const path = join(dir, 'sudo.sock');
  let server: Server | undefined;
  afterEach(() => {
    server?.close();
  });
  const answering = (answer: (words: readonly string[]) => string | null): Promise<void> =>
    new Promise((resolve) => {
      server = createServer({ allowHalfOpen: true }, (socket) => {
        let asked = '';
        socket.on('error', () => {});
        socket.on('data', (chunk) => {
          asked += chunk;
        });
        socket.on('end', () => {
          const said = answer(asked.split('\0').slice(0, -1));
          if (said !== null) socket.end(said);
        });
      }).listen(path, resolve);
    });
  const run = (...words: readonly string[]) => runBySudoService(words, { cwd: '/etc', timeoutMs: 300 }, path);

  it('gets its arguments unchanged, and returns output and exit code', async () => {
    await answering((words) => `${JSON.stringify(words)}\0${0}`);
    const output = '["/etc","/bin/x","with  blanks","","a\\nb"]';
    expect(await run('/bin/x', 'with  blanks', '', 'a\nb')).toEqual({ ok: true, problem: '', output });
  });

  it.each([
    ['no\0' + '3', 'exit code 3', 'no'],
    ['cut off', 'ended without an exit code', 'cut off'],
    [null, 'timed out after 300 ms', ''],
  ])('fails if the response is %j', async (answer, problem, output) => {
    await answering(() => answer);
    expect(await run('/bin/x')).toEqual({ ok: false, problem, output });
  });

  it('names the unit if nothing listens on the socket', async () => {
    const { ok, problem } = await run('/bin/x');
    expect(ok).toBe(false);
    expect(problem).toContain('systemctl start stellwerk-sudo.socket');
    rmSync(dir, { recursive: true });
  });

  it('is used only if sudo cannot work directly', () => {
    expect(needsSudoService('Name:\tnode\nNoNewPrivs:\t1\n')).toBe(true);
    expect(needsSudoService('Name:\tnode\nNoNewPrivs:\t0\n')).toBe(false);
  });
});
