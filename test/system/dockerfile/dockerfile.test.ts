// Builds Dockerfiles as an ordinary user, and compares files and config with the recorded results of Docker.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { skipped } from '../../support/skipped.ts';
import { missingForRootless, vaggaHost } from '../vagga/host.ts';
import { missingForImages, missingRegistry, run, type Served, serveRegistry } from '../vagga/images.ts';
import type { Outcome } from './build-cases.ts';
import { readCases } from './cases.ts';
import { writeBaseImages, writeContext } from './fixtures.ts';

const missing = missingForRootless() ?? missingForImages() ?? missingRegistry();
const isSkipped = skipped(missing === null, 'the comparison with Docker', missing ?? '');
const casesFolder = join(import.meta.dirname, 'cases');
const cases = readCases(casesFolder);

describe.skipIf(isSkipped)('a build has the same result as with Docker', () => {
  let host: Awaited<ReturnType<typeof vaggaHost>> | undefined;
  let registry: Served | undefined;
  let bundleFolder: string | undefined;
  let outcomes: readonly Outcome[] = [];

  /** The program lies in the checkout, so that it finds the addons and the worker. */
  async function bundleProgram(): Promise<string> {
    mkdirSync(join(packageRoot(), 'build'), { recursive: true });
    bundleFolder = mkdtempSync(join(packageRoot(), 'build/dockerfile-test-'));
    const outfile = join(bundleFolder, 'build-cases.mjs');
    const entryPoints = [join(import.meta.dirname, 'build-cases.ts')];
    await build({ entryPoints, outfile, bundle: true, format: 'esm', platform: 'node', packages: 'external' });
    run('chmod', '-R', 'a+rX', bundleFolder);
    return outfile;
  }

  beforeAll(async () => {
    host = await vaggaHost();
    const { folder, file } = host.project('user', '');
    registry = await serveRegistry(file('registry'));
    for (const [name, archive] of await writeBaseImages(folder)) {
      const target = `docker://${registry.host}/library/${name}`;
      run('skopeo', 'copy', '-q', '--dest-tls-verify=false', `docker-archive:${archive}`, target);
    }
    await writeContext(file('context'));
    cpSync(casesFolder, file('cases'), { recursive: true });
    run('chown', '-R', `${host.uid}:${host.gid}`, file('context'), file('cases'));
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [await bundleProgram(), file('cases'), file('context')],
      {
        ...{ uid: host.uid, gid: host.gid, cwd: folder },
        env: { PATH: process.env.PATH, HOME: folder, STELLWERK_REGISTRY_MIRRORS: `http://${registry.host}` },
      },
    );
    outcomes = stdout.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)));
  });

  afterAll(() => {
    registry?.stop();
    host?.remove();
    if (bundleFolder !== undefined) rmSync(bundleFolder, { recursive: true });
  });

  it.each(cases.map((each) => [each.name, each] as const))('%s', (name, { result }) => {
    const outcome = outcomes.find((each) => each.name === name);
    expect(outcome?.result, outcome?.error).toBe(result);
  });
});
