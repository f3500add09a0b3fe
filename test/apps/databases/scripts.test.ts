import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { maxMessageBytes } from '../../../src/agent/exec/messages.ts';
import { findProgram } from '../../../src/base/find-program.ts';
import { engines } from '../../../src/features/databases/engines.ts';
import common from '../../../src/features/databases/scripts/common.sh';
import { scriptCall, type Verb } from '../../../src/features/databases/scripts.ts';

const largeVerbs = [
  'stage',
  'fetch',
  'commit',
  'export',
  'import',
  'trial',
  'fit',
  'linkable',
  'link',
  'refresh',
] as const;
const shells = [['sh'], ['bash'], ['busybox', 'sh']].filter(([name = '']) => findProgram(name));

describe.each(shells.map((words) => [words.join(' '), words] as const))('in %s', (_, [shell = '', ...words]) => {
  const run = (script: string) =>
    spawnSync(shell, [...words, '-c', common + script, 'test', '1', ''], { encoding: 'utf8' });

  it.each(engines)('the script for $name has valid syntax', (engine) => {
    const text = largeVerbs.map((verb) => scriptCall({ engine, port: 1 }, verb)[4]).join('\n');
    expect(spawnSync(shell, [...words, '-n', '-c', text], { encoding: 'utf8' })).toMatchObject({
      status: 0,
      stderr: '',
    });
  });

  it('a pipeline fails if any command of either part fails', () => {
    const parts = 'good() { echo rows; }; bad() { false; echo more; }; ';
    expect(run(`${parts}piped good cat`)).toMatchObject({ status: 0, stdout: 'rows\n' });
    for (const pair of ['bad cat', 'good bad'])
      expect(run(`${parts}piped ${pair}; echo goes on`)).toMatchObject({ status: 1, stdout: '' });
  });
});

it.each(engines)('the script for $name fits into one message', (engine) => {
  const lengthOf = (verb: Verb) =>
    JSON.stringify({ start: { argv: scriptCall({ engine, port: engine.port }, verb) } }).length;
  expect(lengthOf('console')).toBeLessThan(maxMessageBytes / 3);
  for (const verb of largeVerbs) expect(lengthOf(verb), verb).toBeLessThan(maxMessageBytes - 1000);
});
