import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { routerFullFindings } from '../../src/agent/problems/connections.ts';
import { openFiles, routerLimits } from '../../src/apps/router/capacity.ts';
import { workerWatch } from '../../src/apps/router/lost-workers.ts';
import { featureReader, nginxProblem } from '../../src/apps/router/nginx.ts';
import { holdersIn } from '../../src/apps/router/overload.ts';
import { compileTemplates } from '../../src/verwalter/render/handlebars.ts';
import { scratchFolder } from '../support/scratch.ts';

const limitsOf = (processors: number, gib: number, doors = 1, sourcePorts = 28_232) =>
  routerLimits({ processors, memoryBytes: gib * 1024 ** 3, sourcePorts }, doors, 2);

describe('the limits of the router', () => {
  it.each([
    [1, 0.5],
    [2, 1],
    [4, 2],
    [6, 16],
  ])('give one of several apps its downloads with %i processors and %f GiB', (processors, gib) => {
    expect(limitsOf(processors, gib).app).toBeGreaterThanOrEqual(processors * 8_192);
  });

  it.each([
    [4, 1],
    [8, 16],
    [16, 32],
    [64, 256],
  ])('give one app its streams with %i processors and %f GiB', (processors, gib) => {
    const { app, workers, reserve } = limitsOf(processors, gib);
    // Its workers had 8192 connections each, and a stream went to one of two addresses.
    expect(app + workers * reserve).toBeGreaterThanOrEqual(Math.min(processors * 4_096, 2 * 28_232));
  });

  it('fit into the workers together with all reserves, and into the counters of nginx', () => {
    for (const processors of [1, 2, 12, 64]) {
      for (const doors of [1, 20, 300]) {
        const { workers, worker_connections, app, shared, reserve } = limitsOf(processors, 64, doors);
        expect(2 * (shared + workers * doors * reserve)).toBeLessThan(workers * worker_connections);
        expect(worker_connections).toBeLessThanOrEqual(openFiles - 2_048);
        expect(app).toBeLessThan(shared);
        expect(shared).toBeLessThan(2 ** 16);
      }
    }
  });

  it('add workers only where the files of one for each processor are too few', () => {
    expect([limitsOf(2, 4), limitsOf(2, 0.5), limitsOf(8, 16), limitsOf(16, 32)].map(({ workers }) => workers)).toEqual(
      [4, 2, 13, 16],
    );
  });

  it('give a lone app all that the apps share', () => {
    const host = { processors: 2, memoryBytes: 2 * 1024 ** 3, sourcePorts: 28_232 };
    expect(routerLimits(host, 3, 1)).toMatchObject({ app: 19_712, shared: 19_712, reserve: 336 });
  });

  it('keep idle streams within half of the memory', () => {
    const { shared, workers, reserve } = limitsOf(2, 1, 4);
    expect((shared + 4 * workers * reserve) * 24 * 1024).toBeLessThanOrEqual(1024 ** 3 / 2);
  });

  it('are lower on a host with little memory or few source ports', () => {
    expect([limitsOf(4, 4), limitsOf(4, 1), limitsOf(4, 4, 1, 4_000)].map(({ app }) => app)).toEqual([
      32_768, 16_384, 7_000,
    ]);
  });

  it('are left out for an nginx that was built without them', () => {
    const folder = scratchFolder('nginx-', 'disk');
    onTestFinished(folder.remove);
    const program = join(folder.dir, 'nginx');
    const build = 'nginx version: nginx/1.26.3 --with-http_ssl_module --without-http_limit_conn_module';
    writeFileSync(program, `#!/bin/sh\necho '${build}' >&2\n`, { mode: 0o755 });
    expect([nginxProblem(program), featureReader(program)().without_limits]).toEqual([null, true]);
  });
});

it.each([
  ['1.29.6', undefined],
  ['1.29.7', true],
])('knows whether nginx %s keeps the connections to all upstreams', (version, keeps) => {
  const folder = scratchFolder('nginx-', 'disk');
  onTestFinished(folder.remove);
  const program = join(folder.dir, 'nginx');
  writeFileSync(program, `#!/bin/sh\necho 'nginx version: nginx/${version}' >&2\n`, { mode: 0o755 });
  expect(featureReader(program)().keeps_by_default).toBe(keeps);
});

it.each([
  [{}, []],
  [{ keeps_by_default: true }, ['keepalive 0;']],
])('keeps connections to only two upstreams of a door, with the features %j', (features, ofOthers) => {
  const read = (name: string) =>
    readFileSync(join(import.meta.dirname, '../../templates/stellwerk/router', name), 'utf8');
  const names = ['upstreams.hbs', 'door.hbs', 'unkept.hbs'];
  const templates = compileTemplates(Object.fromEntries(names.map((name) => [name, read(name)])));
  const text = templates.render('upstreams.hbs', {
    door: 20_000,
    machine: { router: { ...features, addresses: {}, limits: {} } },
  });
  const upstreams = [...text.matchAll(/upstream (\w+)-20000 \{([^}]*)\}/g)];
  expect(upstreams.find(([, name]) => name === 'brief')?.[2]).toContain('keepalive_timeout 10ms;');
  expect(upstreams.map(([, name, body = '']) => [name, body.match(/keepalive \d+;/g) ?? []])).toEqual([
    ...['kept', 'brief'].map((name) => [name, ['keepalive 128;']]),
    ...['fresh', 'stream', 'reserve'].map((name) => [name, ofOthers]),
  ]);
});

it('blames the app that has the connections, and not the one that is refused', () => {
  const line = (port: string, state: string): string =>
    `   7: 0200520A:9C40 0400520A:${port} ${state} 00000000:00000000 00:00000000\n`;
  const sockets =
    line('4E20', '01').repeat(9) + line('4E21', '01') + line('4E21', '06').repeat(20) + line('0050', '01');
  const doors = [20_000, 20_001].map((door, index) => ({ door, app: index === 0 ? 'chat' : 'shop' }));
  const overload = { refused: ['shop'], holders: holdersIn(sockets, doors, 12), app: 8, shared: 12 };
  expect(routerFullFindings({ apps: { host: [], router: [], state: null, overload } })).toMatchObject([
    { app: 'chat', message: expect.stringContaining('for shop, because too many are open: chat has 9. The limits') },
  ]);
});

it('renames the counters if a worker is lost, but not after a reload or a restart', () => {
  const watch = workerWatch();
  const looks = (...all: readonly number[][]): boolean[] => all.map((workers) => watch.look(1, workers));
  expect(looks([2, 3], [2, 4], [2, 4])).toEqual([false, true, false]);
  watch.expectReload(1, [2, 4]);
  expect(looks([2, 4], [2, 4], [5, 6])).not.toContain(true);
  watch.expectReload(1, [5, 6]);
  expect(looks([5, 6, 7, 8], [6, 7, 8], [7, 8])).not.toContain(true);
  // nginx refuses this configuration and keeps its workers.
  watch.expectReload(1, [7, 8]);
  expect(looks([7, 8], [7, 9])).toEqual([false, true]);
  expect([watch.look(10, [11]), watch.look(10, [12]), watch.losses()]).toEqual([false, true, 3]);
});
