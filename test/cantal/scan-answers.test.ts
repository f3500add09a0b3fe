import { expect, it } from 'vitest';
import { scanAnswers } from '../../src/cantal/scan-answers.ts';

it('creates one answer for all equal requests of a scan, and one answer at a time', async () => {
  const answers = scanAnswers<string>();
  const made: string[] = [];
  let under = 0;
  const ask = (question: string) =>
    answers.get(question, async () => {
      under += 1;
      expect(under).toBe(1);
      await new Promise(setImmediate);
      under -= 1;
      made.push(question);
      return `${question}!`;
    });
  expect(await Promise.all(['a', 'b', 'a', 'b', 'c'].map(ask))).toEqual(['a!', 'b!', 'a!', 'b!', 'c!']);
  expect(made).toEqual(['a', 'b', 'c']);
  answers.forget();
  await ask('a');
  expect(made).toEqual(['a', 'b', 'c', 'a']);
});

it('keeps a few answers, and no failures', async () => {
  const answers = scanAnswers<number>();
  let made = 0;
  const ask = (question: number) => answers.get(String(question), async () => ++made);
  for (const question of [1, 2, 3, 4, 4, 5, 1]) await ask(question);
  expect(made).toBe(6);
  const failing = () => answers.get('bad', () => Promise.reject(new Error('no')));
  await expect(failing()).rejects.toThrow('no');
  expect(await answers.get('bad', async () => 7)).toBe(7);
});
