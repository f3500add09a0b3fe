import { cpSync, existsSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { appSandboxText } from '../../src/apps/model/app-sandbox.ts';
import { currentUse, ParsedConfigs } from '../../src/lithos/clean/current-use.ts';
import { imageDirsOf } from '../../src/lithos/clean/image-dirs.ts';
import { checkAll } from '../../src/lithos/config/check.ts';
import { loadConfigs } from '../../src/lithos/config/load-desired.ts';
import type { Share } from '../../src/sync/placer/config.ts';
import { readUsage } from '../../src/sync/placer/usage.ts';
import { containerText, type Host, makeHost, processText } from './config-host.ts';

const starter = { uid: 0, gid: 0, term: 'dumb' };
let host: Host;
let pattern = '';

function app(name: string, more = '', limits = 'memory-limit: 1Gi\n'): string {
  const image = join(host.dir, 'apps', name, 'app');
  if (!existsSync(image)) cpSync(join(host.dir, 'images/app'), image, { recursive: true, verbatimSymlinks: true });
  host.write(`apps/${name}/app/config/web.yaml`, containerText + limits);
  return host.write(`processes/app@${name}.yaml`, `${processText}  ${more}\n`);
}

function firstIds(): Readonly<Record<string, number | undefined>> {
  const { sandboxes } = loadConfigs(host.master(), { starter, claimsIds: true });
  return Object.fromEntries(sandboxes.map(({ name, config }) => [name, config?.uidMap[0]?.outside]));
}

beforeEach(() => {
  host = makeHost();
  const places = { images: host.folder('apps'), volumes: host.folder('volumes'), secretsKeyFile: '/key' };
  pattern = `${appSandboxText(places)}readonly-paths: {/usr: /usr}\nexecutable-paths: [/usr]\n`;
  host.write('sandboxes/app@.yaml', pattern);
});
afterEach(() => host.remove());

describe('a sandbox pattern', () => {
  it('defines a sandbox for each process config, unless that has its own file', () => {
    for (const name of ['a', 'b']) app(name);
    host.write('sandboxes/app@b.yaml', pattern.replace('4096', '99'));
    const [a, b] = host.load().instances;
    expect([a, b]).toMatchObject([{ name: 'app@a/web.0', limits: { pids: 4096 } }, { limits: { pids: 99 } }]);
    expect(a?.planWords).toContain(join(host.dir, 'apps/a/app'));
    expect(a?.preparations.map(({ kind }) => kind)).not.toContain('mount-point');
  });

  it('never gives a range of ids to a second sandbox', () => {
    host.write('sandboxes/app@.yaml', pattern.replace('8192', '3'));
    const [file = ''] = ['x', 'y', 'z'].map((name) => app(name));
    const before = firstIds();
    expect(new Set(Object.values(before)).size).toBe(4);
    rmSync(file);
    app('a');
    expect(firstIds()).toEqual({ ...before, 'app@x': undefined });
    expect(host.problems().join()).toContain('no range is free for app@a');
  });

  it.each([
    ['extra-secrets-namespaces: [b]', undefined, 'only the secrets-namespaces of'],
    ['reaches: [0.0.0.0/0]', undefined, 'not in door-network.allow-networks'],
    ['reaches: [shop/web]', undefined, 'not in door-network.allow-sandboxes'],
    ['reaches: [10.0.0.0/33]', undefined, 'an IPv4 network'],
    ['door: {port: 22}', undefined, '20000'],
    ['ip-addresses: [10.82.1.1]', undefined, 'the tree gives out the addresses'],
    ['', '', 'memory-limit: missing'],
    ['', 'memory-limit: 1Gi\npids-limit: 4097', 'allows at most 4096'],
  ])('refuses %j with %j', (more, limits, message) => {
    app('a', more, limits);
    expect(host.problems()).toEqual([expect.stringContaining(message)]);
  });

  it.each([
    ['environ: {A: b}', 'allow-environ'],
    ['secret-environ: {A: b}', 'allow-environ'],
    ['argv: [ls]', 'allow-exec'],
    ['door: {port: 20000}', 'door-network'],
    ['kind: Job', 'records-dir'],
  ])('does not allow %s in other sandboxes', (more, key) => {
    host.write('processes/shop.yaml', `${processText}  ${more}\n`);
    expect(host.problems().join()).toContain(`needs ${key}`);
  });

  it('replaces an instance for a new secret, but not for a new door', () => {
    const [plain, door, secret] = ['', 'door: {port: 20000}', 'secret-environ: {A: sealed}'].map((more) => {
      app('a', more);
      return host.load().instances[0]?.instanceJson;
    });
    expect(door).toBe(plain);
    expect(secret).not.toBe(plain);
    expect(secret).not.toContain('sealed');
  });

  it('lets no broken app block a switch', () => {
    const file = app('a', '', '');
    const check = (sandbox: string, next = file) =>
      checkAll(host.master().path, { starter, alternate: { sandbox, file: next } });
    expect(check('app@a')).toMatchObject({ problems: [], warnings: [{ key: 'memory-limit' }] });
    expect(check('shop').problems).toEqual([]);
    expect(check('app@new', host.write('empty', '{}'))).toMatchObject({ problems: [], warnings: [] });
    expect(check('app@a', host.write('damaged', '{')).problems).not.toEqual([]);
    for (const name of ['app@', 'app@../x', 'other@a'])
      expect(check(name).problems[0]?.message).toContain('no sandbox');
  });

  it('protects configured images in a share that holds the images of all apps', () => {
    app('a');
    const share = { directory: join(host.dir, 'apps'), keepListFile: null, numLevels: 2, autoClean: true } as Share;
    const { kept } = readUsage(share, host.master().path, 0);
    expect(kept.problems).toEqual([]);
    expect([kept.reason('/apps/a/app'), kept.reason('/apps/a/old')]).toEqual(['app@a: process web', null]);
  });

  it('resolves each path once and parses only changed configs to find the images in use', () => {
    const names = Array.from({ length: 20 }, (_, index) => `a${index}`);
    for (const name of names) app(name);
    const parsed = new ParsedConfigs();
    const first = currentUse(host.master(), parsed);
    const resolve = vi.spyOn(realpathSync, 'native');
    imageDirsOf(first.sandboxes, first.running, first.others);
    const paths = resolve.mock.calls.map(([path]) => path);
    resolve.mockRestore();
    expect(paths.filter((path) => path === host.master().processesDir)).toHaveLength(1);

    host.write('processes/app@a7.yaml', processText.replace('image: app', 'image: new'));
    const { sandboxes } = currentUse(host.master(), parsed);
    const changed = sandboxes.filter(({ images }, at) => images !== first.sandboxes[at]?.images);
    expect(changed.map(({ sandbox, images }) => [sandbox.name, ...images.keys()])).toEqual([['app@a7', 'new']]);
  });
});
