import { expect, it, vi } from 'vitest';
import { setPause } from '../../src/cli/apps/change.ts';
import { awaitApps } from '../../src/features/backups/command/host/recover-apps.ts';
import { answering } from './answering.ts';

const shop = { name: 'shop', revision: 1, release: null, processes: [], urls: [], warnings: ['shop is stopped'] };
const { cluster } = answering({
  '/v1/apps': { apps: [shop] },
  '/v1/apps/shop': shop,
  '/v1/overview': { nodes: [] },
  '/v1/wait_action': { revision: 1 },
});

it('a recovery does not say that a stopped app serves', async () => {
  const say = vi.fn();
  expect(await awaitApps(cluster, 1_000, say)).toMatchObject({ isServing: true });
  expect(say.mock.calls.join()).toMatch(/^shop has no release that serves.*\n {2}shop is stopped$/);
});

it('resume does not promise requests to a stopped app', async () => {
  const print = vi.fn();
  await setPause({ cluster, print } as never, 'shop', null);
  expect(print.mock.calls[0]?.[1]).toContain('no longer paused, but no release serves');
});
