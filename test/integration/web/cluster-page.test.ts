import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../../support/until.ts';
import { startLedAgents, type TestAgents, token } from '../../web/agents.ts';
import { launch, noBrowser, openPage, pageTestMs, screenshot, type Watched } from '../../web/browser.ts';

const quickstart = join(import.meta.dirname, '../../../examples/quickstart');
const nodes = `nodes:
  node1: { ip: 127.0.0.1, web_port: 18100, router_port: 8380, dir: /nowhere, nginx: false, root: false }
  node2: { ip: 127.0.0.2, web_port: 18100, router_port: 8380, dir: /nowhere, nginx: false, root: false }
`;
/** As in production: programs whose metrics have no label for the node. */
const shop = `return { scheduler = function()
  local lines = { { title = 'orders', metric = 'requests', labels = { group = 'http' } } }
  return { schedule = { roles = {}, nodes = {}, plots = {
    { title = 'Orders per minute', per = 'minute', threshold = 10, lines = lines },
    { title = 'Waiting', lines = { { metric = 'waiting' } } },
  } } }
end }
`;
const nothing = `return { scheduler = function()
  return { schedule = { roles = { web = { global_actions = { { id = 'restart' } } } }, nodes = {} } }
end }
`;

describe.skipIf(noBrowser('the page Cluster in a browser'))(
  'the page Cluster in Chromium',
  { timeout: pageTestMs },
  () => {
    const folder = mkdtempSync(join(tmpdir(), 'cluster-page-'));
    let browser: Browser;
    let agents: TestAgents | undefined;

    beforeAll(async () => {
      browser = await launch();
    });
    afterAll(async () => {
      await browser?.close();
      rmSync(folder, { recursive: true, force: true });
    });

    /** Opens the page of a new cluster that has these files in its configuration. */
    async function withCluster(
      hostnames: readonly string[],
      files: Readonly<Record<string, string>>,
      look: (watched: Watched) => Promise<void>,
    ): Promise<void> {
      const config = mkdtempSync(join(folder, 'config-'));
      if (Object.hasOwn(files, 'runtime/quickstart/nodes.yaml'))
        for (const part of ['scheduler', 'templates', 'runtime'])
          cpSync(join(quickstart, part), join(config, part), { recursive: true });
      for (const [path, text] of Object.entries(files)) {
        mkdirSync(dirname(join(config, path)), { recursive: true });
        writeFileSync(join(config, path), text);
      }
      agents = await startLedAgents(hostnames, config);
      try {
        const { all } = agents;
        const [agent] = all;
        await until(
          async () => {
            const answers = await Promise.all(all.map((each) => each.get('/v1/ready') as Promise<{ ready: boolean }>));
            return answers.every(({ ready }) => ready);
          },
          { what: 'all agents have the schedule of the leader' },
        );
        const watched = await openPage(browser, `${agent?.origin}/#token=${token}`);
        await watched.page.getByRole('heading', { name: 'Hosts' }).waitFor();
        await look(watched);
        expect(watched.complaints).toEqual([]);
        await watched.page.close();
      } finally {
        await agents.stop();
      }
    }

    async function photograph(page: Page, name: string): Promise<void> {
      for (const width of [1280, 1024, 800, 390]) {
        await page.setViewportSize({ width, height: 900 });
        await page.waitForTimeout(500);
        const beyond = await page.locator('html').evaluate((html) => html.scrollWidth - html.clientWidth);
        await screenshot(page, `cluster-${name}-${width}`);
        expect(beyond, `${name} is wider than ${width} pixels`).toBe(0);
      }
    }

    it('has the buttons and plots of the quickstart', async () => {
      await withCluster(['node1', 'node2'], { 'runtime/quickstart/nodes.yaml': nodes }, async ({ page }) => {
        const buttons = page.getByRole('group', { name: 'Web, workers, load' });
        await buttons.getByText('load × 1').waitFor();
        expect(await buttons.getByRole('button').allTextContents()).toEqual(['Double the load', 'Back to normal']);
        await buttons.getByRole('button', { name: 'Double the load' }).click();
        const pressed = page.getByRole('list', { name: 'Pressed buttons' });
        await expect.poll(() => pressed.textContent()).toContain('factor 2');
        await buttons.getByText('load × 2').waitFor();
        await page.locator('.u-wrap').nth(1).waitFor();
        expect(await page.locator('.plot figcaption b').allTextContents()).toEqual([
          'Requests per minute',
          'Instances running',
        ]);
        await photograph(page, 'quickstart');
      });
    });

    it('draws the metrics of any program that the schedule names', async () => {
      await withCluster(['node1'], { 'scheduler/v1/main.lua': shop }, async ({ page }) => {
        await page.locator('.summary').getByText('above the threshold of 10').waitFor();
        await page.getByRole('img', { name: /^Waiting: waiting now \d/ }).waitFor();
        await photograph(page, 'shop');
      });
    });

    it('has no buttons or plots if the schedule declares none', async () => {
      await withCluster(['node1'], { 'scheduler/v1/main.lua': nothing }, async ({ page, asked }) => {
        await photograph(page, 'nothing');
        expect(await page.locator('header').getByRole('button').count()).toBe(0);
        expect(await page.getByRole('heading', { name: 'The last hour' }).count()).toBe(0);
        expect(asked.filter((path) => path.startsWith('/v1/plots'))).toEqual([]);
      });
    });
  },
);
