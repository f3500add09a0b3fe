import { expect, it } from 'vitest';
import type { Session } from '../../src/apps/deployment/session.ts';
import { variableDoubts } from '../../src/apps/deployment/sites/site-comparison.ts';
import { releaseOf } from '../support/model-cluster.ts';

it('doubts a site that lacks a sealed variable of another one, unless it has a secret for it', () => {
  const site = (here: string, sealed: Record<string, string>, secrets = {}) => ({
    session: { sites: { here, names: ['fra', 'ams', 'par'] } } as unknown as Session,
    release: releaseOf('a', { processes: { web: { ...releaseOf('a').processes.web!, sealed } }, secrets }),
  });
  expect(variableDoubts([site('fra', { KEY: 'x' }), site('ams', {}), site('par', {}, { KEY: 'y' })])).toEqual([
    expect.stringContaining('ams lacks the values of KEY'),
  ]);
});
