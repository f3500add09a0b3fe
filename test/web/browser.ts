import { existsSync, mkdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import { expect } from 'vitest';
import { compiled } from '../support/compiled.ts';
import { skipped } from '../support/skipped.ts';
import { isThorough } from '../support/thorough.ts';

const root = join(import.meta.dirname, '..', '..');
/** Folder for the screenshots, which git ignores. */
export const results = join(root, 'test-results');
/** The UI that the agent serves, built by `node scripts/build.mjs`. */
export const builtUi = join(root, 'dist', 'web');

// The headless shell is the same engine without windows and their UI, which cost more CPU than most pages.
const program = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
].find(existsSync);

export function noBrowser(what: string): boolean {
  return skipped(program !== undefined, what, 'Chromium is missing (apt-get install chromium)');
}

export function launch(more: readonly string[] = []): Promise<Browser> {
  mkdirSync(results, { recursive: true });
  return chromium.launch({
    ...(program ? { executablePath: program } : {}),
    env: { ...process.env, LD_PRELOAD: compiled('test/web/no-netlink.cc', '-shared', '-fPIC') },
    args: [
      '--no-sandbox',
      '--disable-gpu',
      '--disable-background-networking',
      '--no-first-run',
      '--disable-sync',
      '--disable-component-update',
      ...more,
    ],
  });
}

/** Long enough for a busy machine. */
export const patienceMs = 40_000;
/** For tests that open several pages. */
export const pageTestMs = 600_000;

export interface Watched {
  readonly page: Page;
  /** Errors and warnings in the console, and requests to other hosts. */
  readonly complaints: readonly string[];
  /** The paths requested over HTTP, in order. */
  readonly asked: readonly string[];
  /** The messages received over WebSockets. */
  readonly messages: readonly Record<string, unknown>[];
}

export async function openPage(browser: Browser, url: string, options: { height?: number } = {}): Promise<Watched> {
  const page = await browser.newPage({
    viewport: { width: 1440, height: options.height ?? 1000 },
    colorScheme: 'light',
  });
  // Shorter than the time limit of the test, so that the error says what was missing.
  page.setDefaultTimeout(patienceMs);
  const { host } = new URL(url);
  const [complaints, asked, messages]: [string[], string[], Record<string, unknown>[]] = [[], [], []];
  page.on('console', (message) => {
    if (message.type() === 'error' || message.type() === 'warning') complaints.push(message.text());
  });
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('request', (request) => {
    const to = new URL(request.url());
    if (to.host === host) asked.push(to.pathname);
    else complaints.push(`left the host: ${request.url()}`);
  });
  page.on('websocket', (socket) => {
    if (new URL(socket.url()).host !== host) complaints.push(`left the host: ${socket.url()}`);
    socket.on('framereceived', ({ payload }) => messages.push(JSON.parse(String(payload))));
  });
  await page.goto(url);
  return { page, complaints, asked, messages };
}

/** Waits until the stream of the page delivers. The page shows nothing for that. */
export function connected(page: Page): Promise<void> {
  return page.locator('[data-connection="live"]').waitFor({ state: 'attached' });
}

/** Compressed size in bytes of everything that a browser with an empty cache has loaded. */
export function weightOf({ asked }: Watched): number {
  return [...new Set(asked.map((path) => (path.startsWith('/assets/') ? path : null)))]
    .filter((path) => path !== null)
    .concat('/index.html')
    .reduce((sum, path) => sum + statSync(`${join(builtUi, path)}.gz`).size, 0);
}

/**
 * Waits until the page is painted. With PAGE_SHOTS=1 it also saves a picture in `results`. That is not the default,
 * because pictures take much CPU time and no test reads them.
 */
export async function screenshot(page: Page, name: string, { fullPage = true } = {}): Promise<void> {
  await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))');
  if (process.env.PAGE_SHOTS === '1') await page.screenshot({ path: join(results, `${name}.png`), fullPage });
}

/** Shows the page in light and dark mode and on a phone. Nothing may be wider than the page. */
export async function photograph({ page }: Watched, name: string): Promise<void> {
  const shot = (look: string) => screenshot(page, `cantal-${name}-${look}`);
  const beyond = () => page.locator('html').evaluate((html) => html.scrollWidth - html.clientWidth);
  await shot('light');
  expect(await beyond(), `${name} is wider than its window`).toBe(0);
  await page.emulateMedia({ colorScheme: 'dark' });
  // Plots are drawn again with the new colours.
  await shot('dark');
  // axe takes seconds for a long table. The tests of the daily pages always run it.
  if (isThorough) await checkAccessibility(page, name);
  await page.emulateMedia({ colorScheme: 'light' });
  await checkLayout(page, name);
  await page.setViewportSize({ width: 375, height: 800 });
  await shot('phone');
  expect(await beyond(), `${name} is wider than a phone`).toBe(0);
  await page.setViewportSize({ width: 1440, height: 1000 });
}

/** Runs in the page. Lists text that leaves its card, and words that are broken across lines. */
const layoutFaults = `(() => {
  const faults = [];
  const range = document.createRange();
  const texts = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT);
  for (let text = texts.nextNode(); text !== null; text = texts.nextNode()) {
    const card = text.parentElement.closest('main > *');
    if (card === null || !text.parentElement.checkVisibility()) continue;
    let isClipped = false;
    for (let at = text.parentElement; at !== card.parentElement; at = at.parentElement) {
      isClipped ||= getComputedStyle(at).overflowX !== 'visible';
    }
    // Paths and hashes may be longer than any line, so only words between blanks count.
    for (const { 0: word, index } of text.data.matchAll(/\\S+/g)) {
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      const lines = new Set([...range.getClientRects()].map(({ top }) => top));
      if (lines.size > 1 && /^\\w{2,14}[,.:]?$/.test(word) && !text.parentElement.closest('thead')) faults.push('broken: ' + word);
      if (!isClipped && range.getBoundingClientRect().right > card.getBoundingClientRect().right + 1) faults.push('outside: ' + word);
    }
  }
  return faults;
})()`;

/** Checks the page at the widths of a laptop and of a phone. */
export async function checkLayout(page: Page, name: string): Promise<void> {
  for (const width of [1280, 390]) {
    await page.setViewportSize({ width, height: 900 });
    await expect
      .poll(() => page.evaluate(layoutFaults), { message: `${name} at ${width} pixels`, timeout: patienceMs })
      .toEqual([]);
  }
}

/** Fails for the serious and critical violations that axe finds on the page as it is now. */
export async function checkAccessibility(page: Page, name: string): Promise<void> {
  // The page's policy refuses a script element.
  if (!(await page.evaluate('"axe" in window')))
    await page.evaluate(readFileSync(join(root, 'node_modules/axe-core/axe.min.js'), 'utf8'));
  const violations = await page.evaluate(`axe.run({ resultTypes: ['violations'] }).then(({ violations }) => violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
  expect(violations, `accessibility of ${name}`).toEqual([]);
}

interface Focused {
  readonly name: string;
  readonly inside: boolean;
  readonly visible: boolean;
}

/** Runs in the page. Returns the name of the focused element as a screen reader announces it. */
const focused = `(() => {
  const element = document.activeElement;
  const box = element.getBoundingClientRect();
  const name = element.getAttribute('aria-label') ?? element.labels?.[0]?.textContent ?? (element.textContent || element.title);
  return { name: name.trim(), inside: document.getElementById('content').contains(element), visible: box.width > 0 && box.height > 0 };
})()`;

/** Presses Tab repeatedly and returns the names of the focused elements, starting with the skip link. */
export async function walkByKeyboard({ page }: Watched, steps: number): Promise<readonly string[]> {
  // Starts at the top of the document, whatever was clicked before.
  await page.evaluate(
    "const start = document.createElement('span'); start.tabIndex = -1; document.body.prepend(start); start.focus(); start.remove()",
  );
  await page.keyboard.press('Tab');
  const skip = page.getByRole('link', { name: 'Skip the menu' });
  expect(await skip.evaluate((element) => element.matches(':focus'))).toBe(true);
  await page.keyboard.press('Enter');
  const names: string[] = [];
  for (let step = 0; step < steps; step += 1) {
    await page.keyboard.press('Tab');
    const { name, inside, visible } = await page.evaluate<Focused>(focused);
    if (!inside) break;
    expect(visible, `${name} has the focus and can be seen`).toBe(true);
    expect(name, 'what has the focus has a name').not.toBe('');
    names.push(name);
  }
  return names;
}

/** Sends the login form with a valid token. The app appears briefly before the page loads again, so this waits for that. */
export async function logInWith(page: Page, token: string): Promise<void> {
  await page.getByLabel('Access token').fill(token);
  await Promise.all([page.waitForEvent('load'), page.keyboard.press('Enter')]);
}
