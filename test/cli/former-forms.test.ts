import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { afterAll, describe, expect, it } from 'vitest';
import { allOf, programLine } from '../../src/cli/program/command-lines.ts';
import { formerNames, isFormerName } from '../../src/cli/program/names.ts';
import { packageRoot } from '../../src/native/load.ts';

const program = await programLine('stellwerk');
const stellwerk = join(packageRoot(), 'bin/stellwerk.js');
const folder = mkdtempSync(join(tmpdir(), 'former-'));
afterAll(() => rmSync(folder, { recursive: true }));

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
  mkdirSync(join(folder, 'host/etc/verwalter'), { recursive: true });
  writeFileSync(join(folder, 'host/etc/verwalter/verwalter.yaml'), '{}\n');
  const backup = (name: string): readonly string[] => [process.execPath, stellwerk, 'backup', name, '--root', 'host'];
  /** Answers the first question on a terminal. */
  const onTerminal = (words: readonly string[], answer: string) => {
    const script = `
import os, pty, sys
def read(fd):
    data = os.read(fd, 1024)
    if b'[y/N]' in data: os.write(fd, b'${answer}\\r')
    return data
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], read)))`;
    return spawnSync('python3', ['-c', script, ...words], { cwd: folder, encoding: 'utf8', timeout: 20_000 });
  };

  it('asks on a terminal, and names the other command', () => {
    const { status, stdout } = onTerminal(backup('status'), 'n');
    expect([status, stdout]).toEqual([1, expect.stringContaining('stellwerk backups status')]);
    expect(readdirSync(folder)).not.toContain('status');
    expect(onTerminal(backup('status'), 'y').status).toBe(0);
    expect(readdirSync(folder)).toContain('status');
  });

  it('only warns in a script', () => {
    const [node = '', ...words] = backup('list');
    const { status, stderr } = spawnSync(node, words, { cwd: folder, encoding: 'utf8' });
    expect([status, stderr]).toEqual([0, expect.stringContaining('"list" is taken as the name of a new file')]);
    expect(readdirSync(folder)).toContain('list');
  });
});
