import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';

let origin: string;
let folder: string;
let checkout: string;

const hookMs = 240_000; // npm on a busy two-core machine

/** A checkout with the build scripts and a single package, so that installing needs no network. */
beforeAll(() => {
  origin = mkdtempSync(join(tmpdir(), 'building-origin-'));
  const small = join(origin, 'small');
  mkdirSync(small);
  writeFileSync(join(small, 'package.json'), '{"name":"small","version":"1.0.0"}');
  writeFileSync(join(small, 'large.txt'), 'x'.repeat(4_000_000));
  npm(small, 'pack', '--pack-destination', origin);
  const from = join(origin, 'checkout');
  cpSync(join(packageRoot(), 'scripts'), join(from, 'scripts'), { recursive: true });
  const dependencies = { small: `file:${join(origin, 'small-1.0.0.tgz')}` };
  writeFileSync(join(from, 'package.json'), JSON.stringify({ type: 'module', dependencies }));
  npm(from, 'install', '--package-lock-only');
}, hookMs);
afterAll(() => rmSync(origin, { recursive: true, force: true }));

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'building-'));
  checkout = join(folder, 'checkout');
  cpSync(join(origin, 'checkout'), checkout, { recursive: true });
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function npm(cwd: string, ...words: readonly string[]): void {
  const { status, stderr } = spawnSync('npm', [...words, '--offline', '--no-audit', '--no-fund'], {
    cwd,
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(stderr);
}

/** Runs code with the build scripts of the checkout. `limit`: shell commands to run before it. */
function start(
  code: string,
  limit = '',
): ChildProcess & { readonly ended: Promise<{ text: string; status: number | null }> } {
  const child = spawn('sh', ['-c', `${limit} exec "$0" --input-type=module -e "$1"`, process.execPath, code], {
    cwd: checkout,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (text += bytes));
  const ended = new Promise<{ text: string; status: number | null }>((resolve) =>
    child.on('close', (status) => resolve({ text, status })),
  );
  return Object.assign(child, { ended });
}

const install = "await (await import('./scripts/packages.mjs')).installPackages();";
const locked = `const lock = await (await import('./scripts/lock.mjs')).lockCheckout(); ${install} lock.release();`;
const at = (path: string): string => join(checkout, path);
const isInstalled = (): boolean => existsSync(at('node_modules/small/large.txt'));

describe('the packages of a checkout', () => {
  it('are installed once, even if the checkout is moved', async () => {
    expect((await start(install).ended).text).toContain('made node_modules');
    expect(isInstalled()).toBe(true);
    expect((await start(install).ended).text).toBe('');
    renameSync(checkout, join(folder, 'moved'));
    checkout = join(folder, 'moved');
    expect((await start(install).ended).text).toBe('');
  });

  it('stay as they are until the new ones are complete', async () => {
    mkdirSync(at('node_modules/older'), { recursive: true });
    const killed = start(install);
    while (!existsSync(at('build/packages/package.json'))) await new Promise((resolve) => setTimeout(resolve, 5));
    killed.kill('SIGKILL');
    await killed.ended;
    expect(readdirSync(at('node_modules'))).toEqual(['older']);

    // Files may not exceed 512 kB, which npm sees as a full disk.
    const full = await start(install, 'ulimit -f 1000;').ended;
    expect([full.status, full.text]).toEqual([1, expect.stringContaining('npm ci')]);
    expect(readdirSync(at('node_modules'))).toEqual(['older']);

    expect((await start(install).ended).status).toBe(0);
    expect(isInstalled()).toBe(true);
    expect(readdirSync(at('build')).sort()).toEqual(['stamps']);
  });

  it('are installed by one of two builds that begin at once; the other one waits', async () => {
    const both = await Promise.all([start(locked).ended, start(locked).ended]);
    expect(both.map(({ status }) => status)).toEqual([0, 0]);
    const texts = both.map(({ text }) => text);
    expect(texts.filter((text) => text.includes('made node_modules'))).toHaveLength(1);
    expect(texts.filter((text) => text.includes('another build runs'))).toHaveLength(1);
  });

  it('can be installed after a build was killed', async () => {
    const killed = start(
      `${locked.replace(install, "process.stdout.write('locked'); setTimeout(() => {}, 1e6); await new Promise(() => {});")}`,
    );
    await new Promise((resolve) => killed.stdout?.once('data', resolve));
    killed.kill('SIGKILL');
    expect((await start(locked).ended).text).not.toContain('another build');
  });
});

describe('placeFolder', () => {
  it('counts the files that the web UI imports among its inputs', async () => {
    const files = {
      'web/src/page.tsx': "import {\n  a,\n} from '../../src/a.ts';\nimport type { T } from '../../src/types.ts';",
      'src/a.ts': "import { b } from './b.ts';",
      'src/b.ts': "import { a } from './a.ts';",
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(join(checkout, path, '..'), { recursive: true });
      writeFileSync(join(checkout, path), text);
    }
    const code = "console.log((await import('./scripts/stale.mjs')).importedFiles('web/src').join())";
    expect(await start(code).ended).toEqual({ text: 'src/a.ts,src/b.ts\n', status: 0 });
  });

  it('replaces a folder file by file and removes what is of an earlier build', async () => {
    for (const [path, text] of Object.entries({
      'new/main.js': 'new',
      'new/a-ABCDEFGH.js': 'new',
      'dist/main.js': 'old',
      'dist/b-ABCDEFGH.js': 'old',
      'dist/web/index.html': 'old',
    })) {
      mkdirSync(join(at(path), '..'), { recursive: true });
      writeFileSync(at(path), text);
    }
    const place = "(await import('./scripts/place-folder.mjs')).placeFolder('new', 'dist', { keep: ['web'] })";
    expect((await start(place).ended).text).toBe('');
    expect(readdirSync(at('dist')).sort()).toEqual(['a-ABCDEFGH.js', 'main.js', 'web']);
    expect(readFileSync(at('dist/main.js'), 'utf8')).toBe('new');
    expect(existsSync(at('new'))).toBe(false);
  });
});
