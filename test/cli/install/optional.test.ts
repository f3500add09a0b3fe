import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { switchedOff } from '../../../src/cli/host/doctor/optional.ts';
import type { Host } from '../../../src/cli/install/login.ts';
import { notEnabledLines, optionalLines } from '../../../src/cli/install/optional.ts';
import { scratchFolder } from '../../support/scratch.ts';

function findingsFor(choices: object, sandbox: string) {
  const { dir: configDir, remove } = scratchFolder('optional-');
  onTestFinished(remove);
  const lithosMaster = join(configDir, 'master.yaml');
  mkdirSync(join(configDir, 'sandboxes'));
  writeFileSync(lithosMaster, '');
  writeFileSync(join(configDir, 'setup.json'), JSON.stringify(choices));
  writeFileSync(join(configDir, 'sandboxes/app@.yaml'), sandbox);
  return switchedOff({ configDir, lithosMaster });
}

it('doctor names what a host lacks that has never made these choices', () => {
  // The advice for the tunnel depends on a trial that needs root.
  const isRoot = process.getuid?.() === 0;
  expect(findingsFor(isRoot ? { http: 80 } : { tunnel: true }, 'door-network: {}').map(({ fix }) => fix)).toEqual([
    ...(isRoot ? [expect.stringMatching(/stellwerk setup --tunnel$|boot a kernel/)] : []),
    'stellwerk setup --image-mode',
    'stellwerk setup --publish-ports 1024-19999,25000-32767',
  ]);
});

it('doctor goes by the sandbox, which an administrator may have edited', () => {
  const sandbox = 'allow-image-mode: true\ndoor-network: {publish-ports: [25]}';
  expect(findingsFor({ tunnel: true, imageMode: false, publishPorts: [] }, sandbox)).toEqual([]);
});

it('upgrade names each command once, with its hosts', () => {
  const pool = (fix: string) => [{ feature: 'pool', available: false, detail: 'no pool', fix }];
  const findings = { web1: pool('convert'), web2: pool('install'), web3: pool('convert'), web4: [] };
  expect(notEnabledLines(new Map(Object.entries(findings))).slice(1)).toEqual([
    '  pool on web1, web3: no pool',
    '    fix: convert',
    '  pool on web2: no pool',
    '    fix: install',
  ]);
  expect(notEnabledLines(new Map([['web4', []]]))).toEqual([]);
});

it('upgrade names a missing dnsmasq with the command of each host, unless the version has no use for it', async () => {
  const host = (hostname: string, format: string, programs: readonly string[], answer = '[]') =>
    ({ hostname, format, programs, shell: { must: async () => answer } }) as unknown as Host;
  const hosts = [host('a', 'deb', []), host('b', 'rpm', []), host('c', 'deb', ['dnsmasq']), host('old', 'deb', [], '')];
  expect((await optionalLines(hosts)).slice(1)).toEqual([
    expect.stringContaining('dns on a: dnsmasq is not installed'),
    '    fix: apt-get install dnsmasq-base',
    expect.stringContaining('dns on b: '),
    '    fix: dnf install dnsmasq',
  ]);
});
