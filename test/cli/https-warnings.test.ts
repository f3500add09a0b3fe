import { expect, it } from 'vitest';
import type { Report } from '../../src/apps/deployment/report.ts';
import { httpsWarnings } from '../../src/apps/deployment/start/https-warnings.ts';
import { UpdatePrinter } from '../../src/apps/deployment/start/update-printer.ts';
import type { AppView, UpdateView } from '../../src/apps/model/api.ts';
import { filesOf } from '../apps/project/starter/project.ts';

const path = 'config/environments/production.rb';
const rails = filesOf({ [path]: '  config.assume_ssl = true\n  # config.force_ssl = true\n  config.force_ssl = true' });
const missing = { domain: 'shop.test', source: 'acme', notAfter: null, problem: 'no authority' } as const;
const plain = { urls: ['http://shop.test'], certificates: [missing] };

it.each([plain, { ...plain, certificates: [] }])('names the lines of Rails that need HTTPS for %j', (view) => {
  expect(httpsWarnings(rails, view)).toEqual([expect.stringContaining(`${path}:1 and ${path}:3`)]);
});

it.each([
  { urls: ['https://shop.test'], certificates: [{ ...missing, notAfter: 1, problem: null }] },
  { ...plain, certificates: [{ ...missing, problem: null }] },
  { urls: [], certificates: [] },
])('is silent with a certificate, an order for one, or no address: %j', (view) => {
  expect(httpsWarnings(rails, view)).toEqual([]);
});

it('is silent if the settings are off', () => {
  expect(httpsWarnings(filesOf({ [path]: 'config.force_ssl = false' }), plain)).toEqual([]);
});

it('warns before the line that says that the app serves', async () => {
  const printed: string[] = [];
  const report: Pick<Report, 'print' | 'warn' | 'totalMs'> = {
    print: (_event, lines) => printed.push(...lines),
    warn: (text) => printed.push(text),
    totalMs: 0,
  };
  const printer = new UpdatePrinter({ get: expect.unreachable }, 'shop', report as Report);
  const view = { ...plain, processes: [], paused: null } as unknown as AppView;
  await printer.result(view, { outcome: 'done' } as UpdateView, (last) => httpsWarnings(rails, last));
  expect(printed).toEqual([expect.stringContaining(`${path}:1`), expect.stringMatching(/^Serves/)]);
});
