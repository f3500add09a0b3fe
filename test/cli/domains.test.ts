import { expect, it } from 'vitest';
import { listDomains } from '../../src/cli/apps/domains.ts';
import { answering } from './answering.ts';

async function listed(apps: readonly object[]): Promise<readonly string[]> {
  const lines: string[] = [];
  const { cluster } = answering({ '/v1/apps': { apps } });
  await listDomains({ cluster, print: (_, ...more) => void lines.push(...more) }, null);
  return lines.map((line) => line.replace(/ {2,}/g, ' | '));
}

it('shows the state of each certificate, also of one that is missing', async () => {
  const urls = ['https://shop.test:8443/cart', 'http://new.test', 'http://failed.test', 'http://10.0.0.1'];
  const certificates = [
    { domain: 'shop.test', source: 'own', notAfter: Date.UTC(2031, 0, 15, 12), problem: null },
    { domain: 'new.test', source: 'acme', notAfter: null, problem: null },
    { domain: 'failed.test', source: 'acme', notAfter: null, problem: 'the order has failed' },
  ];
  expect(await listed([{ name: 'shop', urls, certificates }])).toEqual([
    'ADDRESS | APP | CERTIFICATE',
    'https://shop.test:8443/cart | shop | own certificate until 2031-01-15',
    'http://new.test | shop | no certificate yet',
    'http://failed.test | shop | no certificate yet; the order has failed',
    'http://10.0.0.1 | shop | -',
  ]);
});

it('says how to add a domain if there is none', async () => {
  expect(await listed([{ name: 'worker', urls: [], certificates: [] }])).toEqual([
    expect.stringMatching(/^No app has a domain\. To add one, set "http"/),
  ]);
});
