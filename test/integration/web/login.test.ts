import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { newRecord } from '../../../src/agent/records/merge.ts';
import type { Json } from '../../../src/base/json.ts';
import { digestOf } from '../../../src/http/access/token.ts';
import { peerHttp } from '../../../src/http/peers/peer-http.ts';
import { until } from '../../support/until.ts';
import { startAgents, type TestAgents, token } from '../../web/agents.ts';
import { connected, launch, logInWith, noBrowser, pageTestMs, patienceMs, screenshot } from '../../web/browser.ts';

interface Refusal {
  readonly error: string | null;
  readonly status: number;
}

interface Status {
  readonly schedule_status: string;
}

/** Local users need a token too, so this browser is treated like one on another host. */
const closed = ['--read-access', 'token'];

describe.skipIf(noBrowser('the login'))('the login', { timeout: 2 * pageTestMs }, () => {
  let agents: TestAgents;
  let browser: Browser;
  const origin = (index: number): string => agents.all[index]?.origin ?? '';

  beforeAll(async () => {
    agents = await startAgents(['a', 'b'], join(import.meta.dirname, '../../web/scheduling'), closed);
    browser = await launch();
  });
  afterAll(async () => {
    await browser?.close();
    await agents?.stop();
  });

  /** Writes a record as `stellwerk users` does; null removes the person. */
  async function allow(name: string, value: Json): Promise<void> {
    const keys = [agents.clusterKey];
    const http = peerHttp({ keys });
    const record = newRecord(keys, new Map(), `people/${name}`, value, Date.now());
    for (const { origin: to } of agents.all) {
      await http.postJson(new URL(to).host, '/v1/peer/records', { records: [record] }, 5_000, 1_000_000);
    }
    http.stop();
  }

  async function newPage(context?: BrowserContext): Promise<Page> {
    const page = await (context ?? browser).newPage();
    page.setDefaultTimeout(patienceMs);
    await page.setViewportSize({ width: 1280, height: 800 });
    return page;
  }

  async function looks(page: Page, name: string): Promise<void> {
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 800 });
      await screenshot(page, `login-${name}-${width}`, { fullPage: false });
      const beyond = await page.locator('html').evaluate((html) => html.scrollWidth - html.clientWidth);
      expect(beyond, `${name} is wider than ${width}`).toBe(0);
    }
    await page.setViewportSize({ width: 1280, height: 800 });
  }

  it('leads to the page that was asked for, whose reads and WebSockets then work', async () => {
    const page = await newPage();
    await page.goto(`${origin(0)}/servers?x=1`);
    await looks(page, 'form');
    await page.getByLabel('Access token').fill('wrong');
    await page.keyboard.press('Enter');
    await page.getByText('This agent does not know the token.').waitFor();
    await looks(page, 'refused');
    await logInWith(page, token);
    await page.getByRole('heading', { name: 'Members', level: 1 }).waitFor();
    await connected(page);
    expect(page.url()).toBe(`${origin(0)}/servers?x=1`);
    await page.locator('.account').getByText('admin').waitFor();
    await looks(page, 'servers');
    const stored = 'document.cookie + JSON.stringify({ ...sessionStorage, ...localStorage })';
    expect(await page.evaluate(stored)).not.toContain(token);

    // A page of GraphQL, which is not part of the UI, and its requests.
    await page.goto(`${origin(0)}/v1/graphiql`);
    await page.getByRole('button', { name: 'Run' }).click();
    await page.getByText('"data"').waitFor();

    await page.goto(`${origin(0)}/servers`);
    const logOut = page.getByRole('button', { name: 'Log out' });
    await page.route('**/v1/logout', (route) => route.abort(), { times: 1 });
    const [refusal] = await Promise.all([
      page.waitForEvent('dialog').then(async (dialog) => {
        await dialog.dismiss();
        return dialog.message();
      }),
      logOut.click(),
    ]);
    expect(refusal).toContain('still logged in');
    await logOut.click();
    await page.getByLabel('Access token').waitFor();
    await page.close();
  });

  it('clears all tabs if the logout also ends the connection', async () => {
    const context = await browser.newContext();
    const [first, second] = [await newPage(context), await newPage(context)];
    await first.goto(`${origin(0)}/servers`);
    await logInWith(first, token);
    await first.getByRole('button', { name: 'Log out' }).waitFor();
    await second.goto(`${origin(0)}/servers`);
    await second.getByRole('button', { name: 'Log out' }).waitFor();
    await context.route('**/v1/session', (route) => route.abort());
    await second.getByRole('button', { name: 'Log out' }).click();
    for (const page of [first, second]) await page.getByText('You are logged out.').waitFor();
    await context.close();
  });

  it('ends soon after the person is removed, on all hosts, and shows what the person may do', async () => {
    // The page of a role needs a leader, and the election takes longer than the browser waits on a busy machine.
    for (const agent of agents.all)
      await until(async () => ((await agent.get('/v1/status')) as Status).schedule_status === 'ok');
    await allow('anna', { role: 'act', schedulerRoles: ['sample'], digest: digestOf('annas-secret'), at: Date.now() });
    const context = await browser.newContext();
    const pages = [await newPage(context), await newPage(context)];
    for (const [index, page] of pages.entries()) {
      await page.goto(`${origin(index)}/role?name=sample`);
      await logInWith(page, 'annas-secret');
      await page.locator('.account').getByText('anna').waitFor();
    }
    const [page = await newPage(), other = page] = pages;
    const allowed = page.getByRole('button', { name: 'Refuse me' });
    await allowed.waitFor();
    expect(await allowed.isDisabled()).toBe(false);
    await allowed.click();
    await page.getByText('refused: not on a Friday').waitFor();
    const forbidden = page.getByRole('button', { name: 'Force re-render all' });
    expect(await forbidden.isDisabled()).toBe(true);
    expect(await forbidden.getAttribute('title')).toContain('anna may read, and act on sample only');
    await looks(page, 'anna');

    await allow('anna', null);
    for (const each of [page, other]) await each.getByText('Your session has ended').waitFor();
    await looks(page, 'ended');
    expect(page.url()).toBe(`${origin(0)}/role?name=sample`);
    await logInWith(page, token);
    await page.getByRole('button', { name: 'Refuse me' }).waitFor();
    await context.close();
  });

  it('outlives a restart of the agent', async () => {
    const page = await newPage();
    await page.goto(`${origin(1)}/#token=${token}`);
    await connected(page);
    expect(page.url()).toBe(`${origin(1)}/`);
    await agents.all[1]?.kill();
    await page.getByText('Connection lost').waitFor();
    await agents.restart(1);
    await connected(page);
    await page.close();
  });

  it('is asked for again when the session is over, and also when a link on another site leads here', async () => {
    const context = await browser.newContext();
    const page = await newPage(context);
    await page.goto(`${origin(0)}/#token=${token}`);
    await connected(page);
    await page.goto(`data:text/html,<a href="${origin(0)}/v1/graphiql">there</a>`);
    await page.getByRole('link').click();
    await page.getByRole('button', { name: 'Run' }).waitFor();

    await page.goto(`${origin(0)}/servers`);
    await page.locator('.account').getByText('admin').waitFor();
    await context.clearCookies();
    await page.getByText('Your session has ended').waitFor();
    await context.close();
  });

  it('of a page of another origin changes nothing', async () => {
    const context = await browser.newContext();
    const page = await newPage(context);
    await page.goto(`${origin(0)}/#token=${token}`);
    await connected(page);
    // Another port of the same host is the same site, so the browser sends the cookie.
    const evil = createServer((_, response) => response.setHeader('content-type', 'text/html').end('<p>evil</p>'));
    await new Promise<void>((resolve) => evil.listen(0, '127.0.0.1', resolve));
    const { port } = evil.address() as AddressInfo;
    await page.goto(`http://127.0.0.1:${port}/`);
    const request = { method: 'POST', mode: 'no-cors', credentials: 'include', body: '{}' };
    const url = `${origin(0)}/v1/force_render_all`;
    await page.evaluate(`fetch(${JSON.stringify(url)}, ${JSON.stringify(request)}).catch(() => {})`);
    evil.close();
    await until(
      async () => {
        const audit = (await agents.all[0]?.get('/v1/audit')) as { entries: Refusal[] } | undefined;
        const found = audit?.entries.find(({ error }) => error?.includes(`a page of http://127.0.0.1:${port}`));
        return found?.status === 403;
      },
      { what: 'the refusal is in the audit log' },
    );
    await context.close();
  });
});
