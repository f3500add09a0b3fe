import { expect, it } from 'vitest';
import { presentDrain, presentSilence } from '../../src/formats/reboot-marks.ts';

it.each([
  ['hosts reboot', { boot: null }],
  ['hosts reboot, leaving boot 5f3a', { boot: '5f3a' }],
  ['hosts reboot later', null],
  ['', null],
])('a drain of version 0.5.0 with the reason "%s" gets its mark', (reason, reboot) => {
  const stored = { hostname: 'web1', reason, at: 5, by: 'root' };
  expect(presentDrain(stored)).toEqual({ ...stored, reboot });
  expect(presentDrain(presentDrain(stored))).toEqual(presentDrain(stored));
});

it.each([
  ['hosts reboot', 'during'],
  ['after hosts reboot', 'after'],
  ['new disk', null],
])('a silence of version 0.5.0 with the reason "%s" gets its mark', (reason, reboot) => {
  const stored = { kind: null, host: 'web1', until: 5, reason, by: 'root' };
  expect(presentSilence(stored)).toEqual({ ...stored, reboot });
  expect(presentSilence(presentSilence(stored))).toEqual(presentSilence(stored));
});

it('the words mark nothing in a record that has the field', () => {
  const stored = { reason: 'hosts reboot', reboot: null };
  expect([presentDrain(stored), presentSilence(stored)]).toEqual([stored, stored]);
});
