import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ContainerReport, NodeReport } from '../../src/agent/overview/api.ts';
import { lastWorkOf } from '../../src/agent/removal/last-work.ts';

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'last-work-'));
  mkdirSync(join(dir, 'sandboxes'));
  writeFileSync(join(dir, 'master.yaml'), `sandboxes-dir: ${dir}/sandboxes\n`);
  writeFileSync(
    join(dir, 'sandboxes', 'shop.yaml'),
    'image-dir: /srv/images\nallow-users: [1000]\nallow-groups: [1000]\nwritable-paths: { /db: /srv/shop-db }\n',
  );
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const container = (name: string): ContainerReport => ({ name, sandbox: name.split('/')[0] ?? '' }) as ContainerReport;
const schedule = { nodes: { node4: { roles: { shop: {}, cache: {} } }, node5: { roles: { other: {} } } } };

test('of a lost node its last containers, its roles and the folders of its volumes are known', () => {
  const containers = [container('shop/web.1'), container('shop/web.0'), container('gone/x.0')];
  const report = { containers } as unknown as NodeReport;
  const lastWork = lastWorkOf({
    lastAnswers: new Map([['4', { report }]]),
    scheduleData: () => schedule,
    lithosMaster: join(dir, 'master.yaml'),
  });
  expect(lastWork({ id: '4', hostname: 'node4' })).toEqual({
    containers: ['gone/x.0', 'shop/web.0', 'shop/web.1'],
    roles: ['cache', 'shop'],
    folders: ['/srv/shop-db'],
  });
  expect(lastWork({ id: '7', hostname: 'constructor' })).toEqual({ containers: null, roles: [], folders: [] });
});

test('the instances of apps count although the last report is older', () => {
  const instances = { 'db-r1-0': { host: 'node4', was_ready: true }, 'web-r1-0': { host: 'node5', was_ready: true } };
  const lastWork = lastWorkOf({
    lastAnswers: new Map([['4', { report: { containers: [] } as unknown as NodeReport }]]),
    scheduleData: () => ({
      state: { 'stellwerk/apps': { apps: { shop: { name: 'shop', instances, volumes: {} } }, hosts: {} } },
    }),
    lithosMaster: join(dir, 'master.yaml'),
  });
  expect(lastWork({ id: '4', hostname: 'node4' }).containers).toEqual(['app@shop/db-r1-0.0']);
});

test('an app has a folder only on the hosts of its volumes', () => {
  const volumesByApp = { api: {}, blog: { data: 'node5' }, wiki: { data: 'node4' } };
  const instances = { 'web-r1-0': { host: 'node4', was_ready: true } };
  const apps = Object.entries(volumesByApp).map(([name, volumes]) => [name, { name, instances, volumes }] as const);
  for (const [name] of apps)
    writeFileSync(
      join(dir, 'sandboxes', `app@${name}.yaml`),
      `image-dir: /srv/images\nallow-users: [1000]\nallow-groups: [1000]\nwritable-paths: { /volumes: /srv/${name} }\n`,
    );
  const lastWork = lastWorkOf({
    lastAnswers: new Map(),
    scheduleData: () => ({ state: { 'stellwerk/apps': { apps: Object.fromEntries(apps), hosts: {} } } }),
    lithosMaster: join(dir, 'master.yaml'),
  });
  expect(lastWork({ id: '4', hostname: 'node4' }).folders).toEqual(['/srv/wiki']);
});
