import { expect, it } from 'vitest';
import { hideValues } from '../../src/agent/reading/hide-values.ts';
import { withQuotedOutput } from '../../src/base/quoted-output.ts';
import { presentCheckText } from '../../src/formats/check-output.ts';

const viewer = { grant: { role: 'view', schedulerRoles: null }, isApp: () => true } as const;

it.each([
  'r2 has failed: web fails its check: the command ended with code 1',
  'the command ended by signal 11',
  'the HEALTHCHECK of the image did not end within 5 s (limit: check.timeout)',
])('the output after "%s" is marked once, and hidden from a viewer', (problem) => {
  const [stored, present] = [`${problem}: private: «a»`, withQuotedOutput(problem, 'private: «a»')];
  expect([presentCheckText(stored), presentCheckText(present)]).toEqual([present, present]);
  expect(hideValues([stored, present], viewer, 'shop')).toEqual([problem, problem]);
});

it('marked output is hidden after any words, and other texts stay', () => {
  const texts = [withQuotedOutput('the check has failed', 'private'), 'web: no host has room'];
  expect(hideValues(texts, viewer, 'shop')).toEqual(['the check has failed', 'web: no host has room']);
});
