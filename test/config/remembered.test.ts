import { expect, it } from 'vitest';
import { remembered } from '../../src/config/remembered.ts';

function counting() {
  const parsed: string[] = [];
  const parse = remembered((file, bytes) => {
    parsed.push(file);
    return `${file}: ${Buffer.from(bytes)}`;
  });
  return { parsed, parse };
}

it('parses a file again only if its content has changed, also within the same buffer', () => {
  const { parsed, parse } = counting();
  const bytes = Buffer.from('one');
  expect([parse('a', bytes), parse('b', bytes), parse('a', Buffer.from('one'))]).toEqual([
    'a: one',
    'b: one',
    'a: one',
  ]);
  bytes.write('two');
  expect(parse('a', bytes)).toBe('a: two');
  expect(parsed).toEqual(['a', 'b', 'a']);
});

it('keeps several contents of one file', () => {
  const { parsed, parse } = counting();
  for (const name of ['shop', 'blog', 'shop', 'blog']) expect(parse('app@', Buffer.from(name))).toBe(`app@: ${name}`);
  expect(parsed).toHaveLength(2);
});

it('forgets the files that were used least recently', () => {
  const { parsed, parse } = counting();
  const bytes = Buffer.from('text');
  for (let index = 0; index < 100; index++) for (const file of ['often', `once-${index}`]) parse(file, bytes);
  parse('once-0', bytes);
  expect(parsed.filter((file) => ['often', 'once-0'].includes(file))).toEqual(['often', 'once-0', 'once-0']);
});
