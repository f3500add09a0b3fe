import { beforeEach, expect, it } from 'vitest';
import { build, lithosImage, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();
beforeEach(() => write(lithosImage));

const jobWith = (keys: string) => `jobs: {clean: {run: /bin/server, at: "@daily", ${keys}}}`;

it.each([
  ['timeout', '2h', { timeoutMs: 7_200_000 }],
  ['retries', '2', { retries: 2 }],
])('gives a job its %s', async (key, value, fields) => {
  const manifest = jobWith(`${key}: ${value}`);
  expect((await build(manifest)).content.jobs.clean).toMatchObject(fields);
});

it.each(['timeout: 30', 'timeout: 8d', 'retries: 11', 'retries: -1'])('refuses %s', async (keys) => {
  await expect(build(jobWith(keys))).rejects.toThrow(`jobs.clean.${keys.split(':')[0]}`);
});

it.each([
  [0, [expect.stringContaining('worker shrinks to 1 even if work is waiting')]],
  [1, []],
])('warns of a worker that follows the metric of a process with min: %i', async (min, warnings) => {
  const manifest = `processes:
  web: {metrics: /metrics, instances: {min: ${min}, max: 2}}
  worker: {run: /bin/server, instances: {max: 3, metric: {name: queue_length, target: 100, process: web}}}`;
  expect((await build(manifest)).warnings).toEqual(warnings);
});
