import { expect, it } from 'vitest';
import { datacenterFindings } from '../../../src/features/sites/problems/links.ts';

it.each([
  ['standby', 'sites takeover shop'],
  ['active', 'sites remove fra'],
])('advises the %s site of a pair to run %s if the other is silent', (role, command) => {
  const sites = [{ name: 'fra', state: 'silent', link: { heard_by: {}, silent_ms: 1 } }];
  const apps = { standbys: { apps: { shop: { site: 'fra', role }, blog: { site: 'lon', role } } } };
  expect(JSON.stringify(datacenterFindings({ datacenters: { sites }, apps, nowMs: 2 } as never))).toContain(command);
});
