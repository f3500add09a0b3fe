// The example self-healing on a leader with real files and routes, but without containers.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { verwalterRoutes } from '../../src/verwalter/api/routes.ts';
import { countInstances } from '../../src/verwalter/decide/guard.ts';
import { untilPasses } from '../support/until.ts';
import { startOneNode } from './one-node.ts';
import { bundleWorker } from './worker-bundle.ts';

const example = join(import.meta.dirname, '../../examples/schedulers/self-healing');
const [numbersFile, mainFile] = ['config/runtime/django/numbers.yaml', 'config/scheduler/v1/main.lua'];
const numbers = `instances: 10
max_per_node: 15
errors_per_second: 50
after_seconds: 60
pause_seconds: 600
image: app
config: /config/django.yaml
`;

let worker: Awaited<ReturnType<typeof bundleWorker>>;
beforeAll(async () => {
  worker = await bundleWorker();
});
afterAll(() => worker.remove());

async function start() {
  const files = readdirSync(example, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((path) => [join('config', relative(example, path)), readFileSync(path, 'utf8')]);
  const node = await startOneNode({
    files: { ...Object.fromEntries(files), [numbersFile]: numbers },
    workerUrl: worker.url,
    verwalter: { lithosSwitch: ['/bin/true'] },
    routes: (verwalter, peers) => verwalterRoutes(verwalter, { version: '0.0.1', peers }),
  });
  onTestFinished(() => node.stop());
  const get = async (path: string) => JSON.parse((await node.get(path)).text);
  const atRest = () =>
    untilPasses(async () => {
      const [status, { data, hash }] = [await get('/v1/status'), await get('/v1/schedule')];
      expect([status.errors, status.held, status.rendered_id, countInstances(data)]).toEqual([{}, null, hash, 10]);
    });
  await atRest();
  return { node, get, atRest };
}

describe('a leader', () => {
  it('keeps the previous metadata if a file is half written, and reports the line', async () => {
    const { node, get, atRest } = await start();
    node.put(numbersFile, 'instances: 12\nmax_per_node: [15\n');
    node.put('config/runtime/notes/extra.yaml', 'seen: 1\n');
    await untilPasses(async () => {
      expect((await get('/v1/status')).errors.runtime).toMatch(/numbers\.yaml:[23]: /);
      const { runtime } = await get('/v1/scheduler_input');
      expect(runtime.notes).toMatchObject({ extra: { seen: 1 } });
      expect(runtime.django.numbers.instances).toBe(10);
    });
    node.put(numbersFile, numbers);
    await atRest();
  });

  it('holds a schedule that would unexpectedly stop most instances, until the scheduler is repaired', async () => {
    const { node, get, atRest } = await start();
    const good = node.read(mainFile);
    node.put(mainFile, good.replace('instances = counts[host]', 'instances = 2'));
    const { held } = await untilPasses(async () => {
      const status = await get('/v1/status');
      expect([status.held, status.errors.guard]).toEqual([expect.anything(), expect.any(String)]);
      return status;
    });
    expect(held).toMatchObject({ before: 10, after: 2 });
    const present = await get('/v1/schedule');
    expect(present.hash).not.toBe(held.hash);
    expect(countInstances(present.data)).toBe(held.before);
    node.put(mainFile, good);
    await atRest();
  });
});
