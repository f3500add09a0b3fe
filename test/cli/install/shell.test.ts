import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';
import { factsScript, readFacts } from '../../../src/cli/install/facts.ts';
import { type Shell, shellOf } from '../../../src/cli/install/shell.ts';
import { AgentUnreachable } from '../../../src/client/exits.ts';
import { until } from '../../support/until.ts';

// dash reads ahead in its input, and bash does not.
describe.each(['sh', 'bash'])('a session with %s', (program) => {
  async function open(before = 'true'): Promise<Shell> {
    const shell = await shellOf('sh', ['-c', `${before}; exec ${program}`]);
    onTestFinished(shell.close);
    return shell;
  }

  it('returns output and exit code, also after a greeting and after a wrong script', async () => {
    const shell = await open('printf "Welcome\\nto this host"');
    expect((await shell.run("echo 'open")).code).not.toBe(0);
    const lines: string[] = [];
    const result = await shell.run('echo one; printf two >&2; exit 3', { onLine: (line) => lines.push(line) });
    expect([result, lines]).toEqual([{ code: 3, output: 'one\ntwo' }, ['one', 'two']]);
  });

  it('passes any text as input', async () => {
    const input = `it's "$HOME" \\n \`id\` %s\n-n ü`;
    expect(await (await open()).must('cat', { input })).toBe(input);
  });

  it('uploads files, and removes them at the end', async () => {
    const shell = await open();
    const content = randomBytes(300_000);
    const path = await shell.upload('a file', content);
    expect(readFileSync(path).equals(content)).toBe(true);
    expect(await shell.must('echo on')).toBe('on');
    shell.close();
    await until(() => !existsSync(path), { what: 'the upload is removed' });
  });

  it('ends after a failed upload, instead of running its content', async () => {
    const shell = await open();
    await expect(shell.upload('no/folder', Buffer.from('\necho executed\n'))).rejects.toThrow(
      /^(?!.*executed).*no\/folder/s,
    );
    await expect(shell.run('true')).rejects.toThrow();
  });

  it('reads the facts of this machine', async () => {
    const facts = readFacts(await (await open()).must(factsScript(['sed', 'no-such-program'], 'salt')));
    expect(facts).toMatchObject({ hostname: hostname().split('.')[0], programs: ['sed'] });
  });
});

it('a refused login is an unreachable host, and a forced command tells its text', async () => {
  await expect(shellOf('sh', ['-c', 'exit 255'])).rejects.toThrow(AgentUnreachable);
  await expect(shellOf('sh', ['-c', 'echo Log in as ubuntu; exit 142'])).rejects.toThrow('Log in as ubuntu');
});
