import { expect, it, onTestFinished } from 'vitest';
import { appsLibrary } from '../../src/apps/policy/library.ts';
import { appsPolicy } from '../../src/apps/policy/policy.ts';
import { baseLibrary, libraryWith } from '../../src/verwalter/scheduler/library.ts';
import { includedSources, sourcesOf } from '../../src/verwalter/scheduler/sources.ts';
import { startOneNode } from './one-node.ts';
import { bundleWorker } from './worker-bundle.ts';

const patiently = { timeout: 30_000 };
const library = libraryWith({ 'stellwerk/added.lua': `return { word = 'added' }` });
const main = `local added = require 'stellwerk/added'
return { scheduler = function() return { schedule = { vars = added } } end }`;
const query = `return { query = function() return require('stellwerk/added').word end }`;

it('gives the modules of the caller to rounds, queries, the shadow and trials', async () => {
  const worker = await bundleWorker();
  onTestFinished(worker.remove);
  const { verwalter, stop } = await startOneNode({
    files: {
      'config/scheduler/v1/main.lua': main,
      'config/scheduler/v1/query.lua': query,
      'config/scheduler/v1-shadow/main.lua': main,
    },
    workerUrl: worker.url,
    verwalter: { policy: { ...appsPolicy, library } },
    routes: () => [],
  });
  onTestFinished(stop);
  const { timeTravel } = verwalter;
  await expect.poll(() => verwalter.schedule()?.data, patiently).toMatchObject({ vars: { word: 'added' } });
  expect(await verwalter.query('/', {})).toEqual({ value: 'added' });
  await expect.poll(() => timeTravel.shadow()?.last, patiently).toEqual({ moves: [] });
  const dryRun = () => timeTravel.dryRun(null, 0, Date.now());
  await expect.poll(async () => (await dryRun()).rounds, patiently).toBeGreaterThan(0);
  expect((await dryRun()).failed).toEqual([]);
});

it('includes the modules in the hash of a scheduler', () => {
  const files = { 'main.lua': main };
  expect(sourcesOf(files, library).hash).not.toBe(sourcesOf(files, baseLibrary).hash);
});

it('has an included scheduler only if the caller adds one', () => {
  expect(() => includedSources(baseLibrary)).toThrow('main.lua: there is no such file');
  expect(includedSources(libraryWith({}, main)).files).toEqual({ 'main.lua': main });
});

it('has the modules of apps only if the caller adds them', () => {
  expect(baseLibrary.files['stellwerk/apps.lua']).toBeUndefined();
  expect(appsLibrary.files).toMatchObject({ ...baseLibrary.files, 'stellwerk/apps.lua': expect.any(String) });
});
