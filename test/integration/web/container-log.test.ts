import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type LithosHost, lithosHost } from '../../support/lithos-host.ts';
import { until } from '../../support/until.ts';
import { startAgents, type TestAgents, token } from '../../web/agents.ts';
import { launch, noBrowser, openPage, pageTestMs, screenshot } from '../../web/browser.ts';

const talker = `executable: /usr/bin/sh
arguments: [-c, 'n=0; while :; do n=$((n+1)); echo "order $n of $LITHOS_NAME: <b>paid</b>, sent to the warehouse"; sleep 0.3; done']
environ: { PATH: /usr/bin }
`;

describe.skipIf(noBrowser('the output of a container in a browser'))(
  'the output of a container in Chromium',
  { timeout: pageTestMs },
  () => {
    let browser: Browser;
    let agents: TestAgents;
    let host: LithosHost;

    beforeAll(async () => {
      host = lithosHost(process.getuid?.() ?? 0);
      host.container('talker', talker);
      host.want({ talker: 2 });
      await host.start();
      agents = await startAgents(['node1', 'node2']);
      copyFileSync(host.master, join(agents.folder, '1', 'master.yaml'));
      await until(async () => JSON.stringify(await agents.all[0]?.get('/v1/overview')).includes('box/talker.1'));
      browser = await launch();
    }, pageTestMs);
    afterAll(async () => {
      await browser?.close();
      await agents?.stop();
      await host?.remove();
    }, pageTestMs);

    async function photograph(page: Page, name: string): Promise<void> {
      for (const width of [1280, 390]) {
        await page.setViewportSize({ width, height: 900 });
        await page.waitForTimeout(300);
        const beyond = await page.locator('html').evaluate((html) => html.scrollWidth - html.clientWidth);
        await screenshot(page, `output-${name}-${width}`, { fullPage: false });
        expect(beyond, `${name} is wider than ${width} pixels`).toBe(0);
      }
      await page.setViewportSize({ width: 1280, height: 900 });
    }

    it('is one step from its row, can be searched, and follows', async () => {
      const watched = await openPage(browser, `${agents.all[0]?.origin}/cluster#token=${token}`);
      const { page } = watched;
      await page.getByRole('link', { name: 'talker.1' }).click();
      const lines = page.getByRole('region', { name: 'Lines' });
      await lines
        .getByText(/^order \d+ of box\/talker\.1: <b>paid<\/b>/)
        .first()
        .waitFor();
      expect(await lines.getByText('of box/talker.0').count()).toBe(0);
      await photograph(page, 'instance');

      await page.getByRole('link', { name: 'all of box' }).click();
      await lines
        .getByText(/^order \d+ of box\/talker\.0/)
        .first()
        .waitFor();
      await lines
        .getByText(/^order \d+ of box\/talker\.1/)
        .first()
        .waitFor();
      await photograph(page, 'sandbox');

      const search = page.getByRole('searchbox', { name: 'Search in the lines' });
      await search.fill('OF BOX/TALKER.1');
      await page.getByText(/^\d+ matching lines$/).waitFor();
      expect(await lines.getByText('of box/talker.0').count()).toBe(0);
      await search.fill('');
      const follow = page.getByRole('button', { name: 'Follow' });
      await follow.click();
      const count = await lines.getByRole('row').count();
      await page.waitForTimeout(1_000);
      expect(await lines.getByRole('row').count()).toBe(count);
      await follow.click();
      await expect.poll(() => lines.getByRole('row').count()).toBeGreaterThan(count);
      expect(await page.getByRole('link', { name: 'metrics', exact: true }).getAttribute('href')).toBe(
        '/remote/containers?q=box',
      );
      expect(watched.complaints).toEqual([]);
      await page.close();
    });

    it('reports a missing token and an unknown name', async () => {
      const context = await browser.newContext();
      const page = await context.newPage();
      await page.goto(`${agents.all[0]?.origin}/container-log?name=box`);
      await page.getByText('this needs the token').waitFor();
      await page.goto(`${agents.all[0]?.origin}/container-log?name=bxo#token=${token}`);
      await page.getByText('no container "bxo" on any host; the nearest names: box').waitFor();
      await context.close();
    });
  },
);
