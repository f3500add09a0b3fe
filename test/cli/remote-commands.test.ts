import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { chooseTargets } from '../../src/cli/remote/targets.ts';
import { UsageError } from '../../src/client/exits.ts';
import { unreachableText } from '../../src/client/unreachable.ts';
import { packageRoot } from '../../src/native/load.ts';
import { remoteCommands } from './remote-samples.ts';

const rawStreams = ['exec', 'run', 'db console', 'db shell'];
const signedUploads = ['sync push', 'sync remove'];
const page = readFileSync(join(packageRoot(), 'docs/reference/commands.md'), 'utf8');

// test/system/cli/remote-commands.test.ts runs each of them.
describe('the definition of a remote command', () => {
  it('is found at every level', () => {
    expect(remoteCommands.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['deploy', 'alerts list', 'sync status', 'cantal top', 'verwalter pull']),
    );
  });

  it.each(remoteCommands)('$name has a sample for each required argument', ({ command, args }) => {
    const required = command.registeredArguments.filter((argument) => argument.required);
    expect(args.length, 'add it to sampleArguments in remote-samples.ts').toBeGreaterThanOrEqual(required.length);
  });

  it.each(remoteCommands)(
    '$name has the shared options, and the manual says whether it prefers this host',
    ({ name, command }) => {
      const option = (long: string) => command.options.find((each) => each.long === long);
      const help = 'use withRemoteOptions, or add the command to localCommands in remote-samples.ts';
      expect(option('--to')?.description, help).toMatch(/ssh:\/\/USER@HOST.*cluster of stellwerk\.yaml/);
      expect(option('--json') !== undefined, '--json').toBe(!rawStreams.includes(name));
      for (const long of ['--token-file', '--as'])
        expect(option(long) !== undefined, long).toBe(!signedUploads.includes(name));
      const row = page.split('\n').find((line) => /^\|.*\| that of this host/.test(line)) ?? '';
      const isListed = [name, name.split(' ')[0]].some((each) => row.includes(`\`${each}\``));
      expect(isListed, 'its row in docs/reference/commands.md').toBe(option('--to')?.description.includes('this host'));
    },
  );
});

describe('without --to', () => {
  const listed = ['ssh://deploy@web1', 'web2'];

  it('a command of apps uses the cluster of the project without a note', () => {
    expect(chooseTargets('project', listed, true)).toEqual({ listed, note: null });
  });

  it('a command that reads uses the cluster of the project, and says so', () => {
    expect(chooseTargets('announced-project', listed, true)).toEqual({
      listed,
      note: 'Using the cluster of stellwerk.yaml: ssh://deploy@web1, web2',
    });
  });

  it('a command that changes a cluster leaves this host only if it has no agent', () => {
    expect(chooseTargets('this-host', listed, true)).toEqual({
      listed: [],
      note: expect.stringContaining('add: --to ssh://deploy@web1'),
    });
    expect(chooseTargets('this-host', listed, false)).toEqual({ listed, note: expect.stringContaining('web1') });
  });

  it('there is no note outside a project', () => {
    expect(chooseTargets('this-host', [], false)).toEqual({ listed: [], note: null });
  });

  it('a broken manifest stops only commands that cannot use the agent of this host', () => {
    const mistake = new UsageError('stellwerk.yaml:1: unknown key');
    expect(chooseTargets('project', mistake, true)).toBe(mistake);
    expect(chooseTargets('this-host', mistake, false)).toBe(mistake);
    expect(chooseTargets('announced-project', mistake, true)).toMatchObject({ listed: [] });
  });
});

describe('a failed connection', () => {
  it.each([
    ['127.0.0.1:8379', 'connect ECONNREFUSED', 'No agent runs on this host'],
    ['http://127.0.0.1:8379', 'connect ECONNREFUSED', 'No agent runs on this host'],
    ['web1', 'connect ECONNREFUSED', 'No agent listens at that address'],
    ['web1', 'getaddrinfo ENOTFOUND web1', 'cannot be resolved'],
    ['web1', 'no answer within 10 s', 'firewall'],
    ['ssh://web1', 'ssh has ended with status 255', 'could not log in'],
    ['ssh://web1', 'Protocol error', 'startup files'],
    ['ssh://web1', 'ssh has ended with status 127', 'no program stellwerk'],
  ])('to %s with "%s" gets advice', (target, message, advice) => {
    expect(unreachableText([{ target, message }]).split('\n')).toEqual([message, expect.stringContaining(advice)]);
  });
});
