import { expect, test } from 'vitest';
import { healthBook } from '../../../src/agent/http-threads/health.ts';
import { type Question, type Rank, requestQueue } from '../../../src/agent/http-threads/request-queue.ts';
import { sharedAnswers } from '../../../src/agent/http-threads/shared-answers.ts';

const setUp = (options = {}) => {
  const clock = { ms: 0 };
  const sent: string[] = [];
  const refused: string[] = [];
  const queue = requestQueue({
    atOnce: 1,
    share: 1,
    elsewhere: 2,
    max: 2,
    longestWaitMs: 100,
    nowMs: () => clock.ms,
    ...options,
  });
  const ask = (name: string, rank: Rank = 'reader', urgent = false): Question => {
    const question = { rank, urgent, send: () => void sent.push(name), refuse: () => void refused.push(name) };
    queue.put(question);
    return question;
  };
  return { clock, sent, refused, queue, ask };
};

test('peers come before admins, admins before readers, and urgent requests do not wait', () => {
  const { sent, queue, ask } = setUp();
  const first = ask('first');
  ask('reader');
  ask('admin', 'admin');
  ask('peer', 'peer');
  ask('change', 'admin', true);
  expect(sent).toEqual(['first', 'change']);
  queue.done(first, 1);
  expect(sent.at(-1)).toBe('peer');
});

test('too many readers are refused, and others are still served', () => {
  const { refused, ask } = setUp();
  for (const name of ['a', 'b', 'c', 'd']) ask(name);
  ask('admin', 'admin');
  expect(refused).toEqual(['d']);
});

test('a client that has waited too long is refused, and one that has left is removed', () => {
  const { clock, sent, refused, queue, ask } = setUp();
  const first = ask('first');
  const gone = ask('gone');
  ask('late');
  expect(queue.cancel(gone)).toBe(true);
  expect(queue.cancel(first)).toBe(false);
  clock.ms = 101;
  queue.expire();
  expect(refused).toEqual(['late']);
  queue.done(first, 1);
  expect(sent).toEqual(['first']);
});

test('answers that wait for something else do not block the thread, up to a limit', () => {
  const { sent, queue, ask } = setUp();
  const [a, b] = [ask('a'), ask('b')];
  queue.waits(a, 1);
  queue.waits(b, 1);
  ask('c');
  expect(sent).toEqual(['a', 'b']);
  queue.done(a, 1);
  expect(sent).toEqual(['a', 'b', 'c']);
});

test('readers get no more than their share of the time', () => {
  const { clock, sent, queue, ask } = setUp({ share: 0.25 });
  const first = ask('first');
  clock.ms = 10;
  queue.done(first, 10);
  ask('second');
  expect(sent).toEqual(['first']);
  clock.ms = 40;
  ask('third');
  expect(sent).toEqual(['first', 'second']);
});

test('a blocked control loop is reported as unhealthy, with the time', () => {
  const clock = { ms: 0 };
  const book = healthBook(() => clock.ms);
  expect(book.answer('/health')).toBeNull();
  book.beat([{ path: '/health', status: 200, json: { ok: true } }]);
  clock.ms = 9_000;
  expect(book.answer('/health')).toMatchObject({ status: 200, json: { ok: true } });
  clock.ms = 12_000;
  expect(book.answer('/health')).toMatchObject({
    status: 503,
    json: { ok: false, error: 'the control loop has been blocked for 12 s' },
  });
});

test('an answer is shared until it is old or something changes, and cancelled when all clients have left', async () => {
  const clock = { ms: 0 };
  let asked = 0;
  let cancelled = 0;
  const answers = sharedAnswers<string>({
    bytesOf: (text) => text.length,
    longestMs: 100,
    maxBytes: 10,
    nowMs: () => clock.ms,
  });
  const make = (text: Promise<string>) => () => {
    asked += 1;
    const cancel = () => {
      cancelled += 1;
    };
    return { reply: text, cancel };
  };
  const get = (key: string, text = 'text') => answers.get(key, make(Promise.resolve(text)));
  expect(await Promise.all([get('a').reply, get('a').reply])).toEqual(['text', 'text']);
  expect(asked).toBe(1);
  clock.ms = 101;
  await get('a').reply;
  expect(asked).toBe(2);
  answers.changed();
  await get('a').reply;
  expect(asked).toBe(3);
  // The oldest answers are removed when the size limit is reached.
  await get('b', '0123456789').reply;
  await get('a').reply;
  expect(asked).toBe(5);
  const never = new Promise<string>(() => {});
  const two = [answers.get('c', make(never)), answers.get('c', make(never))];
  two[0]?.cancel();
  expect(cancelled).toBe(0);
  two[1]?.cancel();
  expect(cancelled).toBe(1);
});
