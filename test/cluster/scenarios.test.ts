import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runScenario } from './scenario/run.ts';

const folder = join(import.meta.dirname, 'scenarios');

describe('scenario', () => {
  for (const file of readdirSync(folder).sort()) {
    if (!file.endsWith('.txt')) continue;
    it(file, () => runScenario(`test/cluster/scenarios/${file}`, readFileSync(join(folder, file), 'utf8')));
  }
});

describe('a wrong scenario', () => {
  const start = 'nodes a b c\nat 0 s: start a b c\n';

  it('fails with its name, the line, what was expected and what happened', () => {
    const wrong = (): void => runScenario('wrong.txt', `${start}a leads epoch 1\nby 9 s: b c follow b in epoch 1\n`);
    expect(wrong).toThrow(/^wrong\.txt:4: expected "b follows b in epoch 1" by 9\.00 s\n/);
    expect(wrong).toThrow(/What happened after the previous line: \n(.*\n)* {2}7\.\d\d s: b follows a in epoch 1/);
  });

  it('fails if something happens that must not, too early, or in another order', () => {
    const never = (): void => runScenario('wrong.txt', `${start}until 20 s never: anybody leads\n`);
    expect(never).toThrow(/^wrong\.txt:3: expected never "anybody leads", but at 7\.\d\d s "a leads epoch 1"/);
    const order = (): void => runScenario('wrong.txt', `${start}a leads epoch 1\nby 20 s: a asks for epoch 1\n`);
    expect(order).toThrow(/^wrong\.txt:4: .*it happened before the previous line, at 7\.\d\d s/);
  });

  it.each([
    ['a laeds epoch 1', 'unknown sentence: a laeds epoch 1'],
    ['until 20 s never: d leads', 'unknown sentence: d leads'],
    ['at 20 s: stop a', 'unknown action: stop a'],
    ['until 20 s: a leads', 'expected "at 5 s: …", "by 5 s: …" or "until 5 s never: …"'],
  ])('is refused if it says "%s"', (line, reason) => {
    expect(() => runScenario('wrong.txt', start + line)).toThrow(`wrong.txt:3: ${reason}`);
  });
});
