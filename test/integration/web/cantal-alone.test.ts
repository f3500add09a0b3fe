import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startAlone, type TestAgent } from '../../web/agents.ts';
import { launch, noBrowser, openPage, pageTestMs, photograph } from '../../web/browser.ts';

describe.skipIf(noBrowser('the pages of an agent in no cluster'))(
  'pages of cantal-agent without a cluster',
  { timeout: pageTestMs },
  () => {
    let browser: Browser;
    let agent: TestAgent;

    beforeAll(async () => {
      [browser, agent] = await Promise.all([launch(), startAlone()]);
    });

    afterAll(async () => {
      await browser?.close();
      await agent?.kill();
    });

    it('start on the host page, hide the cluster page, and request no unserved path', async () => {
      const watched = await openPage(browser, `${agent.origin}/`);
      const { page } = watched;
      await page.waitForURL(`${agent.origin}/local/status`);
      await page.getByText('MemTotal').waitFor();
      await expect.poll(() => page.title()).toBe('Status · Stellwerk');
      expect(await page.getByRole('navigation').getByRole('link', { name: 'Cluster' }).count()).toBe(0);
      await expect.poll(() => page.locator('.facts').textContent()).toContain('clusterstandalone');
      await page.getByRole('link', { name: 'Stellwerk', exact: true }).click();
      await page.waitForURL(`${agent.origin}/local/status`);
      expect(watched.asked.filter((path) => /overview|plots|peer|remote/.test(path))).toEqual([]);
      expect(watched.complaints).toEqual([]);
      await page.close();
    });

    it('show unreadable sources and the required permissions', async () => {
      const { unreadable } = (await agent.get('/status')) as { unreadable: { processes: number; needs: string }[] };
      const watched = await openPage(browser, `${agent.origin}/local/status`);
      await watched.page.getByText('MemTotal').waitFor();
      const line = watched.page.getByText(
        /^Not all can be read: io, environ .*\(\d+ of \d+ processes; it needs CAP_SYS/,
      );
      // If the agent runs as another user, the test itself is a process that it cannot read.
      if (process.getuid?.() === 0) expect(unreadable).toHaveLength(1);
      await expect.poll(() => line.count()).toBe(unreadable.length);
      await photograph(watched, 'alone');
      expect(watched.complaints).toEqual([]);
      await watched.page.close();
    });

    it.each([
      ['/remote/grid', 'Hosts'],
      ['/remote/containers', 'Containers'],
      ['/remote/list', 'Connections'],
      ['/remote/enable', 'Enable'],
      ['/local/peers', 'Peers'],
    ])('%s shows that there is no cluster, and queries no peers', async (path, title) => {
      const watched = await openPage(browser, agent.origin + path);
      const { page } = watched;
      await page.getByRole('heading', { name: title, exact: true }).waitFor();
      await page.getByRole('heading', { name: 'This agent is in no cluster' }).waitFor();
      expect(watched.asked.filter((each) => each !== path && /query|peer|remote_stats/.test(each))).toEqual([]);
      expect(watched.complaints).toEqual([]);
      if (path === '/remote/grid') await photograph(watched, 'no-cluster');
      await page.close();
    });
  },
);
