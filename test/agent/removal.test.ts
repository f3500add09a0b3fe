import { expect, it } from 'vitest';
import { verdictOf } from '../../src/agent/removal/remove.ts';

const serving = { since: 0, presence: 'serving' } as const;

it.each([
  ['answers here before the leader has concluded', { own: 'serving', concluded: undefined }, true, 'runs'],
  ['answers here without a leader', { own: 'running', concluded: undefined }, false, 'runs'],
  ['is not tested yet', { own: 'untested', concluded: undefined }, true, 'open'],
  ['answers only another host', { own: 'absent', concluded: serving }, true, 'runs'],
  ['is doubted by the leader', { own: 'absent', concluded: { ...serving, doubted: 1 } }, true, 'open'],
  ['answered only while there was a leader', { own: 'absent', concluded: serving }, false, 'off'],
  ['is silent under a leader that does not test', { own: 'absent', concluded: undefined }, true, 'off'],
] as const)('forget judges a host with volumes that %s', (_, signs, hasLeader, verdict) => {
  expect(verdictOf(signs, hasLeader)).toBe(verdict);
});
