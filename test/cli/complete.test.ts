import { Command, Option } from 'commander';
import { describe, expect, it } from 'vitest';
import { type Asked, complete } from '../../src/cli/program/completion/complete.ts';

const program = (): Command => {
  const root = new Command('tool').option('-v, --verbose', 'say more');
  root
    .command('put')
    .description('put a file in place')
    .argument('<BOX>')
    .argument('[files...]')
    .option('--to <place>', 'where')
    .option('--tag <tag...>', 'may be repeated')
    .addOption(new Option('--level <level>', 'how').choices(['low', 'high']));
  root.command('list').description('list all: boxes and files');
  return root;
};

const asked: Asked[] = [];
const words = async (before: readonly string[], current: string) => {
  asked.length = 0;
  const found = await complete(program(), before, current, async (value) => {
    asked.push(value);
    return value.name === 'BOX' ? ['red', 'blue'] : [];
  });
  return found.map(({ word }) => word);
};

describe('completion', () => {
  it('offers commands, then their options and the choices of these', async () => {
    expect(await words([], '')).toEqual(['put', 'list']);
    expect(await words([], 'l')).toEqual(['list']);
    expect(await words([], '--v')).toEqual(['--verbose']);
    expect(await words(['put'], '--')).toEqual(['--to', '--tag', '--level', '--help']);
    expect(await words(['put', '--level'], '')).toEqual(['low', 'high']);
    expect(await words(['put'], '--level=h')).toEqual(['--level=high']);
    expect(await words(['list'], '')).toEqual(['-h', '--help']);
  });

  it('offers an option once, unless it may be repeated', async () => {
    expect(await words(['put', '--level=low', '--tag', 'a'], '--')).toEqual(['--to', '--tag', '--help']);
  });

  it('asks the host for names, with what was typed before', async () => {
    expect(await words(['put', '--to', 'here'], 'b')).toEqual(['blue']);
    expect(asked).toEqual([{ path: 'tool put', name: 'BOX', words: [], options: new Map([['--to', 'here']]) }]);
  });

  it('leaves file names to the shell', async () => {
    expect(await words(['put', 'red'], '')).toEqual([]);
    expect(await words(['put', 'red', 'a', 'b'], 'c')).toEqual([]);
    expect(await words(['put', 'red', '--'], '--t')).toEqual([]);
  });
});
