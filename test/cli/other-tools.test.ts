import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { nameDoubt } from '../../src/apps/deployment/check/request.ts';
import { commandLine } from '../../src/cli/program/command-lines.ts';
import { isCommandName } from '../../src/cli/program/names.ts';
import { withVerbFirst } from '../../src/cli/program/noun.ts';
import { spellingsOf, tasks, taskText } from '../../src/cli/program/other-tools.ts';
import { optionHint, taskHint, unknownCommandText, unknownVerbText } from '../../src/cli/program/typos.ts';
import { stellwerk } from '../support/cluster/host.ts';

/** Null: the words are a command of Stellwerk. */
async function answerTo(line: string): Promise<string | null> {
  const [name = '', ...args] = line.split(' ');
  return isCommandName(name) ? unknownVerbText(await commandLine(name), args) : unknownCommandText(name, args);
}

describe('the spelling of another tool', () => {
  it('leads to its task, or is a command of Stellwerk', async () => {
    const wrong = [];
    for (const spelling of tasks.flatMap(spellingsOf)) {
      const answer = (await answerTo(spelling)) ?? (taskHint(spelling.split(' ')) || null);
      const first = tasks.find((task) =>
        spellingsOf(task).some((each) => each.replaceAll(':', ' ') === spelling.replaceAll(':', ' ')),
      );
      if (answer !== null && !answer.includes(taskText(first as never))) wrong.push(`${spelling}: ${answer}`);
    }
    expect(wrong).toEqual([]);
  });

  it.each([
    ['config:set KEY=value', 'stellwerk secrets set NAME'],
    ['ps', 'stellwerk status'],
    ['ps:scale web=2', 'stellwerk scale web=3'],
    ['ssh console', 'stellwerk exec -t sh'],
    ['stop', 'stellwerk apps stop'],
    ['apps destroy shop', 'stellwerk apps remove APP'],
    ['releases:diff', 'did you mean releases diff?'],
    ['apps rename a b', 'not supported'],
    ['undrian web1', 'did you mean hosts undrain?'],
    ['silence disk-full', 'did you mean alerts silence?'],
    ['upgrade root@web1', 'did you mean db upgrade or hosts upgrade?'],
    ['certificate shop.test', 'did you mean certificates?'],
  ])('%s gets the answer: %s', async (line, text) => {
    expect(await answerTo(line)).toContain(text);
  });

  it.each([
    ['scale count 3', 'stellwerk scale web=3'],
    ['scale memory 512', 'Set "memory" in stellwerk.yaml'],
    ['volumes snapshots create shop/data', 'stellwerk volumes snapshot\n'],
  ])('%s fails with the hint: %s', (line, text) => {
    const [program = '', ...words] = [...stellwerk, ...line.split(' ')];
    expect(spawnSync(program, words, { encoding: 'utf8' })).toMatchObject({
      status: 2,
      stderr: expect.stringContaining(text),
    });
  });

  it('gives no hint after a failure of the command that it names', () => {
    expect([taskHint(['secrets', 'set', 'KEY']), taskHint(['scale', 'web=x'])]).toEqual(['', '']);
  });

  it('gets a hint if it names the app with an option', async () => {
    expect(optionHint(await commandLine('status'), "error: unknown option '-a'")).toContain('first argument');
  });
});

describe('a word after a noun', () => {
  it.each([
    ['secrets improt', 'did you mean import?\nIf it is a name, run: stellwerk secrets list improt'],
    ['hosts drian web1', 'did you mean drain?'],
    ['users rm ben', 'did you mean remove?'],
    ['users ben', 'no verb "ben"'],
    ['volumes shop data', 'no verb "shop"'],
  ])('is refused in "%s"', async (line, text) => {
    expect(await answerTo(line)).toContain(text);
  });

  it.each(['secrets shop', 'volumes shop --json', 'alerts --json', 'hosts'])(
    'is left to list in "%s"',
    async (line) => {
      expect(await answerTo(line)).toBeNull();
    },
  );
});

it.each([
  ['--to prod --json set KEY', 'set --to prod --json KEY'],
  ['--to=prod set KEY', 'set --to=prod KEY'],
  ['--to set shop', '--to set shop'],
  ['shop set', 'shop set'],
])('the words "%s" after a noun are read as "%s"', async (given, read) => {
  expect(withVerbFirst(await commandLine('secrets'), given.split(' ')).join(' ')).toBe(read);
});

it.each([
  ['staging', 'stellwerk deploy --stage staging'],
  ['pr-12', 'stellwerk deploy --stage pr-12'],
  ['production', 'For production'],
  ['list', 'has no verbs'],
  ['blog', null],
])('deploy doubts the new name %s: %s', (name, text) => {
  expect(nameDoubt(name, ['staging', 'pr-*', '*'])).toEqual(text && expect.stringContaining(text));
});
