import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { playedSite } from '../../datacenters/played-site.ts';
import { startAgents } from '../../web/agents.ts';
import { checkLayout, launch, noBrowser, openPage, pageTestMs, patienceMs, screenshot } from '../../web/browser.ts';

const scheduler = `local datacenters = require 'stellwerk/datacenters'
return { scheduler = function(input)
  local before = input.parents[1] or {}
  local roles = { web = { wanted = 10, most = 40 }, batch = { wanted = 6, most = 10, gives_way = true } }
  local plan = datacenters.plan { input = input, previous = before.state, roles = roles, lost_after_ms = 15000 }
  local own = {}
  for name, count in pairs(plan.run) do own[name] = { template = 'none', daemons = { main = { instances = count } } } end
  local nodes = { [input.current_host] = { roles = own } }
  return { schedule = { nodes = nodes, state = plan.state, datacenters = plan.shown }, datacenters = plan.datacenters }
end }`;

test.skipIf(noBrowser('the page of data centres'))(
  'the page shows all sites, what is lent, and a dead site with the age of its figures',
  { timeout: pageTestMs },
  async () => {
    const config = mkdtempSync(join(tmpdir(), 'datacenters-page-'));
    onTestFinished(() => rmSync(config, { recursive: true }));
    for (const folder of ['scheduler/v1', 'templates/none']) mkdirSync(join(config, folder), { recursive: true });
    writeFileSync(join(config, 'scheduler/v1/main.lua'), scheduler);
    writeFileSync(join(config, 'templates/none/none.render.yaml'), 'templates: {}\ncommands: []\n');
    const agents = await startAgents(['fra1'], config, ['--datacenter', 'fra', '--round-interval', '1 s']);
    onTestFinished(agents.stop);
    const browser = await launch();
    onTestFinished(() => browser.close());
    const origin = agents.all[0]?.origin ?? '';
    // On loopback, a data centre without a key file has this key.
    const [ams, nyc] = ['ams', 'nyc'].map((name) => {
      const site = playedSite(name, `127.0.0.1:${Number(new URL(origin).port) + 4}`, new Uint8Array(32));
      onTestFinished(site.stop);
      return site;
    });
    const request = { web: { instances: 4, lease_ms: 60_000 } };
    ams?.say({ requests: { fra: request }, roles: { web: { instances: 12, borrowed: 4 } } });
    nyc?.say({ roles: { web: { instances: 8 } } });

    const { page, complaints } = await openPage(browser, origin);
    await page.getByRole('link', { name: 'Sites' }).click();
    const shows = (text: RegExp) =>
      expect.poll(() => page.locator('main').innerText(), { timeout: patienceMs }).toMatch(text);
    await shows(/fra runs 4 web for ams for \d+ s, renewed \d+ s ago/);
    await shows(/web\s+14 \(4 lent\)\s+12 \+ 4 borrowed\s+8/);
    nyc?.stop();
    await shows(/nyc\W+silent for \d+ s\s+lost; taken over\s+figures are \d+ s old\s+3 of 3/);
    await shows(/22 \(4 lent, 8 taken over\)/);
    for (const width of [1280, 390]) {
      await page.setViewportSize({ width, height: 900 });
      await screenshot(page, `datacenters-${width}`);
    }
    await checkLayout(page, 'datacenters');
    expect(complaints).toEqual([]);
  },
);
