import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { join, relative } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

const program = `
import { isIP } from 'node:net';
import { gzipSync } from 'node:zlib';
import { parse } from 'yaml';
const hasZlib = () => process.moduleLoadList.includes('NativeModule zlib');
console.log(isIP('::1'), hasZlib(), gzipSync('').length > 0, hasZlib());
console.log(JSON.stringify(parse('a: [1]')));
`;

let folder: string;

beforeAll(async () => {
  mkdirSync(join(packageRoot(), 'build'), { recursive: true });
  folder = mkdtempSync(join(packageRoot(), 'build', 'libraries-'));
  const { onDemand } = await import(join(packageRoot(), 'scripts', 'on-demand.mjs'));
  const outdir = relative(packageRoot(), folder);
  const options = { absWorkingDir: packageRoot(), outdir, bundle: true, platform: 'node', logLevel: 'error' } as const;
  await build({
    ...options,
    stdin: { contents: program, resolveDir: packageRoot() },
    format: 'esm',
    banner: { js: `const require = (await import('node:module')).createRequire(import.meta.url);` },
    plugins: [(await onDemand(build, options)).all],
  });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const run = () => spawnSync(process.execPath, [join(folder, 'stdin.js')], { encoding: 'utf8' });

it('loads a module of Node.js when one of its exports is used', () => {
  expect(run()).toMatchObject({ status: 0, stdout: '6 false true true\n{"a":[1]}\n' });
});

it('does not read a library before its first use, and then names a damaged file', () => {
  truncateSync(join(folder, 'libraries.txt'), 100);
  expect(run()).toMatchObject({
    status: 1,
    stdout: '6 false true true\n',
    stderr: expect.stringContaining('cannot load yaml: dist/libraries.txt is truncated'),
  });
});
