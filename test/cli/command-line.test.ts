import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { allOf, programLine } from '../../src/cli/program/command-lines.ts';

const program = await programLine('stellwerk');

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
  it('has each command of the last release with all its options', () => {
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
    const own = program.commands.filter((each) => !['agent', 'vagga', 'verwalter'].includes(each.name()));
    const alone = own.flatMap(allOf).filter((each) => flagsOf(each).includes(one) && !flagsOf(each).includes(other));
    expect(alone.map((each) => each.name())).toEqual([]);
  });
});
