import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder } from './project-folder.ts';

useProjectFolder();

const second = 1e9;
const ready = { Test: ['CMD', 'ready', '-q'] };

async function webOf(config: object, keys = '') {
  const programs = ['start', 'ready', 'sh', 'bash'].map((name) => ({ name: `bin/${name}`, mode: 0o755, content: 'x' }));
  await writeArchive(join(folder, 'image.tar'), { Cmd: ['start'], ...config }, programs);
  const { content, warnings, plan } = await build(`image: ./image.tar\n${keys}`);
  return { ...content.processes.web!, warnings, plan };
}

describe('a check of a path', () => {
  it.each([
    ['/up', { check: '/up', checkRouted: true, preferredPort: 8080 }],
    ['{status: 401}', { check: '/', checkStatus: ['401'] }],
    ['{path: /up, status: [2XX, 302], timeout: 20s}', { checkStatus: ['2xx', '302'], checkTimeoutMs: 20_000 }],
  ])('is read from %s', async (check, fields) => {
    expect(await webOf({}, `check: ${check}`)).toMatchObject(fields);
  });

  it.each([
    ['{path: /, status: 99}', /:2:\d+: check.status: "99"; expected a status/],
    ['{path: up}', /:2:\d+: check.path: "up"; expected a path/],
    ['{status: []}', /check.status: expected 1 to 100 statuses/],
  ])('refuses %s', async (check, text) => {
    await expect(webOf({}, `check: ${check}`)).rejects.toThrow(text);
  });
});

describe('the key metrics', () => {
  it.each([
    ['metrics: /metrics', { path: '/metrics' }],
    ['port: none\nhttp: none\nmetrics: {port: 9100}', { path: '/metrics', port: 9100 }],
  ])('%j adds one field to the release', async (keys, metrics) => {
    expect((await webOf({}, keys)).metrics).toEqual(metrics);
    expect(await webOf({})).not.toHaveProperty('metrics');
  });

  it.each([
    ['metrics: stats', /stellwerk.yaml:2:.*metrics.*a path such as \/metrics/],
    ['port: none\nhttp: none\nmetrics: /metrics', /stellwerk.yaml:4:.*the process has no port/],
  ])('%j is refused', (keys, message) => expect(webOf({}, keys)).rejects.toThrow(message));
});

describe('a check by command', () => {
  it.each([
    ['{run: ready -q}', { words: ['/bin/ready', '-q'], intervalMs: 10_000, timeoutMs: 5_000, retries: 3 }],
    [
      '{run: [ready, a b], every: 1min, timeout: 2s, retries: 1}',
      { words: ['/bin/ready', 'a b'], intervalMs: 60_000, timeoutMs: 2_000, retries: 1 },
    ],
  ])('%s replaces the HEALTHCHECK', async (check, command) => {
    expect((await webOf({ Healthcheck: ready }, `check: ${check}`)).checkCommand).toEqual(command);
  });

  it.each([
    ['', 'tcp'],
    ['http: none', 'auto'],
    ['http: none\nport: 5432', 'tcp'],
    ['http: none\nport: none', 'none'],
  ])('with %j checks the port with %s', async (keys, check) => {
    expect(await webOf({}, `check: {run: ready}\n${keys}`)).toMatchObject({ check, checkCommand: { retries: 3 } });
  });

  it.each([
    ['{run: missing}', /:2:1: check: missing is not in the PATH of the image/],
    ['{every: 5s}', /check.*run/],
    ['{run: ready, every: 0s}', /check.every: .*from 1s/],
    ['ready', /\{run: COMMAND\}/],
  ])('%s is refused', (check, message) => expect(webOf({}, `check: ${check}`)).rejects.toThrow(message));
});

describe('the HEALTHCHECK of an image', () => {
  it('has the defaults of Docker for absent and zero values', async () => {
    expect(await webOf({ Healthcheck: { ...ready, Interval: 0, Retries: 0 } })).toMatchObject({
      check: 'tcp',
      checkCommand: { words: ['/bin/ready', '-q'], intervalMs: 30_000, timeoutMs: 30_000, retries: 3, ofImage: true },
      update: { readyWithinMs: 60_000 },
      warnings: [],
    });
  });

  it('keeps its times, also when the plan is the manifest', async () => {
    const times = { Interval: 1.5 * second, Timeout: second / 10, Retries: 5, StartPeriod: 120 * second };
    const first = await webOf({ Healthcheck: { ...ready, ...times } });
    for (const web of [first, (await build(first.plan.join('\n'))).content.processes.web]) {
      expect(web).toMatchObject({
        check: 'tcp',
        checkCommand: { intervalMs: 1_500, timeoutMs: 1_000, retries: 5 },
        update: { readyWithinMs: 180_000 },
      });
    }
  });

  it.each([
    ['ready || exit 1', undefined, ['/bin/sh', '-c']],
    ['missing || ready', undefined, ['/bin/sh', '-c']],
    ['test -f /ready', undefined, ['/bin/sh', '-c']],
    ['A=1 ready', ['bash', '-e', '-c'], ['/bin/bash', '-e', '-c']],
  ])('runs the script %j in the shell %j', async (script, Shell, shell) => {
    const { checkCommand } = await webOf({ Healthcheck: { Test: ['CMD-SHELL', script] }, Shell });
    expect(checkCommand?.words).toEqual([...shell, script]);
  });

  it('applies with args', async () => {
    expect((await webOf({ Healthcheck: ready }, 'args: [start, -v]')).checkCommand).toBeDefined();
  });

  it.each([
    [{ Test: ['NONE'] }, '', '/'],
    [{ Interval: second }, '', '/'],
    [ready, 'run: start other', '/'],
    [ready, 'check: none', 'none'],
    [ready, 'check: /up', '/up'],
  ])('%j does not apply with %j', async (Healthcheck, keys, check) => {
    const web = await webOf({ Healthcheck }, keys);
    expect([web.check, web.checkCommand, web.warnings]).toEqual([check, undefined, []]);
  });

  it.each([
    [{ Test: ['CMD', '/bin/curl'] }, '/bin/curl is not in the image'],
    [{ Test: ['CMD-SHELL', 'curl -f http://localhost/ || exit 1'] }, 'curl is not in the PATH of the image'],
    [{ Test: ['CMD'] }, 'it has no command'],
    [{ Test: ['RUN', 'ready'] }, 'its type "RUN" is unknown'],
    [{ Test: 'ready' }, 'Test is not a list of strings'],
    ['ready', 'it is not an object'],
  ])('%j is ignored with a warning', async (Healthcheck, reason) => {
    const { check, checkCommand, warnings } = await webOf({ Healthcheck });
    expect([check, checkCommand]).toEqual(['/', undefined]);
    expect(warnings).toContain(`The HEALTHCHECK of image ./image.tar is ignored for web: ${reason}.`);
  });
});
