import { expect, it } from 'vitest';
import { unequalVariables } from '../../src/apps/deployment/check/site-comparison.ts';
import type { Session } from '../../src/apps/deployment/session.ts';
import { releaseOf } from '../support/model-cluster.ts';

it('doubts a site that lacks a sealed variable of another one, unless it has a secret for it', () => {
  const site = (here: string, sealed: Record<string, string>, secrets = {}) => ({
    kind: 'project' as const,
    view: null,
    old: null,
    session: { sites: { here, names: ['fra', 'ams', 'par'] } } as unknown as Session,
    release: releaseOf('a', { processes: { web: { ...releaseOf('a').processes.web!, sealed } }, secrets }),
  });
  expect(unequalVariables([site('fra', { KEY: 'x' }), site('ams', {}), site('par', {}, { KEY: 'y' })])).toEqual([
    { code: 'site-variables', severity: 'doubt', text: expect.stringContaining('ams lacks the values of KEY') },
  ]);
});
