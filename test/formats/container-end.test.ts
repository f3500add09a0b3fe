import { expect, it } from 'vitest';
import { parse } from '../../src/base/schema.ts';
import { presentEnd } from '../../src/formats/container-end.ts';
import { failedEnd } from '../../src/lithos/tree/status.ts';
import { containerEnd } from '../../src/lithos/tree/stored.ts';

const limits = (name: string) =>
  `limits do not hold: controller ${name} is not available; to start anyway, set limits-required: false in master.yaml`;

it.each([
  ['interrupted before its result was recorded, for example by a restart of the host', 'interrupted'],
  [limits('memory'), 'no-memory-controller'],
  [limits('pids'), undefined],
  ['exec: /bin/controller memory: no such file or directory', undefined],
])('gives the failure "%s" of version 0.5.0 the code %s', (message, code) => {
  const stored = failedEnd('web', message, 7);
  const present = presentEnd(stored);
  expect(present).toEqual({ ...stored, failure: { ...stored.failure, code } });
  expect(presentEnd(present)).toBe(present);
  expect(parse(containerEnd, stored).failure?.code).toBe(code);
});

it('keeps a stored code, whatever the message says', () => {
  expect(parse(containerEnd, failedEnd('web', 'other words', 7, { code: 'interrupted' })).failure?.code).toBe(
    'interrupted',
  );
});

it('leaves other ends as they are', () => {
  expect([null, { atMs: 7, failure: null }].map(presentEnd)).toEqual([null, { atMs: 7, failure: null }]);
});
