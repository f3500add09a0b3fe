import { expect, it } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { sortedFor } from '../../../src/agent/problems/of-app.ts';

function problem(message: string, app: string | null, symptoms: readonly Problem[] = []): Problem {
  return { message, app, role: null, symptoms } as Problem;
}

it('separates the problems of an app from those of the cluster, and counts those of other apps', () => {
  const problems = [
    problem('job', 'shop'),
    problem('its host', null, [problem('degraded', 'shop')]),
    problem('another host', null, [problem('degraded', 'blog')]),
    problem('crash', 'blog'),
  ];
  expect(sortedFor('shop', problems, ['shop', 'blog'])).toMatchObject({
    own: [{ message: 'job' }, { message: 'its host' }],
    cluster: [{ message: 'another host', symptoms: [] }],
    others: 1,
  });
});
