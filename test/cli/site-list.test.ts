import { expect, it } from 'vitest';
import type { Connections } from '../../src/apps/deployment/session.ts';
import { openSites } from '../../src/apps/deployment/sites/site-list.ts';

/** `answers` has the site name of each cluster, and its hosts with an earlier version. Version 0.3.0 omits those. */
function open(answers: Record<string, { self: string; earlier?: string[] }>, to?: string) {
  const clusterAt = async (name: string) => ({
    targets: () => [`${name}1`],
    get: async () => ({ status: 200, headers: {}, value: { apps: [], ...answers[name] } }),
  });
  return openSites({ clusterAt, options: { wait: true, to } } as unknown as Connections, ['fra', 'ams']);
}

const fra = { self: 'fra', earlier: [] };

it.each([undefined, 'ams'])('refuses a site whose leader could ignore the list (--to %s)', async (to) => {
  await expect(open({ fra, ams: { self: 'ams' } }, to)).rejects.toThrow('ams1 lacks apps in several sites');
  await expect(open({ fra, ams: { self: 'ams', earlier: ['ams3'] } }, to)).rejects.toThrow('ams3 lacks');
});

it('refuses two names for one site', async () => {
  await expect(open({ fra, ams: fra })).rejects.toThrow('knows as ams is the site fra');
});
