import { expect, it } from 'vitest';
import type { Connections } from '../../src/apps/deployment/session.ts';
import { openSites } from '../../src/apps/deployment/sites/site-list.ts';

/** `answers` has the site name of each cluster. */
function open(answers: Record<string, { self: string }>) {
  const clusterAt = async (name: string) => ({
    targets: () => [`${name}1`],
    get: async () => ({ status: 200, headers: {}, value: { apps: [], ...answers[name] } }),
  });
  return openSites({ clusterAt, options: { wait: true } } as unknown as Connections, ['fra', 'ams']);
}

const fra = { self: 'fra' };

it('refuses two names for one site', async () => {
  await expect(open({ fra, ams: fra })).rejects.toThrow('knows as ams is the site fra');
});
