import { expect, it } from 'vitest';
import { presentLimit } from '../../src/formats/recording.ts';

it.each([
  [null, 'scheduler/v1: time limit of 5000 ms exceeded', 'time'],
  [null, 'main.lua:3: memory limit of 256 MiB exceeded', 'memory'],
  [null, 'main.lua:3: no number', undefined],
  [null, null, undefined],
  ['time', 'it takes too long', 'time'],
  ['', 'main.lua:3: time limit of 3 days exceeded', undefined],
])('a round with the field %j and the error %j has the limit %j', (stored, error, limit) => {
  expect(presentLimit(stored, error)).toBe(limit);
});
