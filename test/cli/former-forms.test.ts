import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { allOf, programLine } from '../../src/cli/program/command-lines.ts';
import { formerNames, isFormerName } from '../../src/cli/program/names.ts';
import { packageRoot } from '../../src/native/load.ts';

const program = await programLine('stellwerk');
const stellwerk = join(packageRoot(), 'bin/stellwerk.js');

function commandOf(name: string): Command | undefined {
  let command: Command | undefined = program;
  for (const word of name.split(' ')) command = command?.commands.find((each) => each.name() === word);
  return command;
}

function flagsOf(command: Command | undefined): readonly (string | undefined)[] {
  const fallback = command?.commands.find((each) => each.name() === Reflect.get(command, '_defaultCommandName'));
  return [command, fallback].flatMap((each) => each?.options ?? []).flatMap(({ short, long }) => [short, long]);
}

describe('the command line', () => {
  it('has each released command with all its options', () => {
    const lines = readFileSync(join(import.meta.dirname, 'released-commands.txt'), 'utf8')
      .trim()
      .split('\n');
    const missing = lines.slice(1).flatMap((line) => {
      const [name = '', flags = ''] = line.split(':');
      const command = commandOf(name);
      if (command === undefined) return name;
      return flags
        .split(' ')
        .flatMap((flag) => (flag === '' || flagsOf(command).includes(flag) ? [] : `${name} ${flag}`));
    });
    expect(missing).toEqual([]);
  });

  it('has the successor of each former form', () => {
    expect(Object.values(formerNames).filter((name) => commandOf(name) === undefined)).toEqual([]);
  });

  it('takes list as the default of each noun', () => {
    const withList = program.commands.filter((each) => each.commands.some((verb) => verb.name() === 'list'));
    expect(withList.length).toBeGreaterThan(10);
    expect(
      withList.filter((each) => Reflect.get(each, '_defaultCommandName') !== 'list').map((each) => each.name()),
    ).toEqual([]);
  });

  it.each([
    ['--plan', '--dry-run'],
    ['--dry-run', '--plan'],
    ['--cacert', '--ca-file'],
    ['--acme-roots', '--ca-file'],
  ])('accepts %s only beside %s', (one, other) => {
    // The daemon and the parts keep the options of the original programs.
    const own = program.commands.filter(
      (each) => !['agent', 'vagga', 'verwalter'].includes(each.name()) && !isFormerName(each.name()),
    );
    const alone = own.flatMap(allOf).filter((each) => flagsOf(each).includes(one) && !flagsOf(each).includes(other));
    expect(alone.map((each) => each.name())).toEqual([]);
  });
});

describe('a former form that would take a verb as a new name', () => {
  // This target is refused when the command connects, which shows whether it gets that far.
  const allowList = [stellwerk, 'allow', 'list', '--to', 'ftp://host'];
  /** Answers the first question on a terminal. */
  const onTerminal = (words: readonly string[], answer: string) => {
    const script = `
import os, pty, sys
def read(fd):
    data = os.read(fd, 1024)
    if b'[y/N]' in data: os.write(fd, b'${answer}\\r')
    return data
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], read)))`;
    return spawnSync('python3', ['-c', script, ...words], { encoding: 'utf8', timeout: 20_000 });
  };

  it('asks on a terminal, and names the other command', () => {
    const { status, stdout } = onTerminal([process.execPath, ...allowList], 'n');
    expect([status, stdout]).toEqual([1, expect.stringMatching(/stellwerk users list.*nothing was changed/s)]);
    expect(onTerminal([process.execPath, ...allowList], 'y').stdout).toContain('ftp://host: expected');
  });

  it.each([
    ['allow', 'a person'],
    ['link', 'this site'],
    ['secret', 'an app'],
    ['silence', 'an alert'],
  ])('%s only warns in a script', (name, what) => {
    const { stderr } = spawnSync(process.execPath, allowList.with(1, name), { encoding: 'utf8' });
    expect(stderr).toMatch(new RegExp(`"list" is taken as the name of ${what}.*ftp://host: expected`, 's'));
  });
});
