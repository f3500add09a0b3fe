import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Browser, chromium, type Page } from 'playwright-core';
import type { Booted } from './booted.ts';
import { repository } from './place.ts';

/** Starts Chromium in the network of the machine, where the web UI listens on loopback. */
export function launchBeside({ pid }: Booted): Promise<Browser> {
  const executablePath = join(repository, 'build', 'tools', 'chromium-beside-machine');
  writeFileSync(executablePath, `#!/bin/sh\nexec nsenter --target=${pid} --net chromium "$@"\n`, { mode: 0o755 });
  return chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
}

/** Opens a page of the machine's web UI. */
export async function logIn(page: Page, path: string, token: string): Promise<void> {
  await page.goto(`http://127.0.0.1:8379${path}`);
  await page.getByLabel('Access token').fill(token);
  await page.getByRole('button', { name: 'Log in' }).click();
}
