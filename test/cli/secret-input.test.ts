import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assignmentsIn } from '../../src/apps/model/dotenv.ts';

function read(given: string | Buffer) {
  const values = assignmentsIn(Buffer.from(given));
  return typeof values === 'string' ? values : Object.fromEntries(values);
}

test.each([
  ['A=1\nB="two"\n', { A: '1', B: 'two' }],
  ['\ufeff# comment\r\n\r\nexport A = 1 \r\nB=\r\nexport=2', { A: '1', B: '', export: '2' }],
  [
    'A=pa#ss\nB=x # comment\nC="x # y" # comment\nD= # none\nE=#fff',
    { A: 'pa#ss', B: 'x', C: 'x # y', D: '', E: '#fff' },
  ],
  ['A="one\r\ntwo"\nB=\'one\nC=3\'\nD=`"\'`', { A: 'one\ntwo', B: 'one\nC=3', D: '"\'' }],
  [String.raw`A="a\nb \"c\" \\n \$ \d"`, { A: 'a\nb "c" \\n $ \\d' }],
  [String.raw`A='a\n'`, { A: 'a\\n' }],
  ["A=$HOME\nB=a=b==\nC=it's\nA=$PATH", { A: '$PATH', B: 'a=b==', C: "it's" }],
])('reads %j', (text, values) => expect(read(text)).toEqual(values));

test('reads the UTF-16 of Windows programs', () => {
  expect(read(Buffer.from('\ufeffA=ä\r\n', 'utf16le'))).toEqual({ A: 'ä' });
});

test.each([
  ['hunter2\n', ', line 1: expected NAME=VALUE, with only letters, digits and _ in the name'],
  ['A=1\n\nB-C=2\n', ', line 3: expected NAME=VALUE, with only letters, digits and _ in the name'],
  ['A=1\nB="open\nC=3\n', ', line 2: the quote is not closed'],
  ['A="x"y\n', ', line 1: text follows the closing quote'],
  ['dGVzdA==\n', ' has a single value instead of NAME=VALUE lines'],
  ['# nothing\n', ' has no NAME=VALUE line'],
  [Buffer.from('A=\xe4', 'latin1'), ' is not UTF-8 text'],
])('refuses %j without repeating it', (text, problem) => expect(read(text)).toBe(problem));

test('any text survives double quotes', async () => {
  const texts = fc.string({ unit: fc.constantFrom(...'a "\'`\\#=$\n\tä') });
  await fc.assert(
    fc.property(texts, (value) => {
      expect(read(`A="${value.replace(/["\\]/g, '\\$&')}"\nB=1`)).toEqual({ A: value, B: '1' });
    }),
  );
});
