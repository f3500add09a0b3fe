// A script with a token and curl. It runs the functions and the examples of docs/guides/http-api.md.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { appApiContract } from '../../../src/agent/app-api/contract.ts';
import type { SecretsView } from '../../../src/apps/model/api.ts';
import type { Release } from '../../../src/apps/model/release.ts';
import { isChange } from '../../../src/client/upgrade-rule.ts';
import { splitName } from '../../../src/http/endpoint.ts';
import { tarOf } from '../../apps/project/oci-archive.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { withLibraries } from '../../support/libraries.ts';
import { succeed } from '../../support/running.ts';
import { sampleServer } from '../../support/sample.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { serveBuilds } from './builder-stand-in.ts';
import { patiently } from './deployed-shop.ts';

const obstacle = clusterObstacle() ?? missingPrograms('curl', 'docker-registry', 'slirp4netns', 'ssh-keygen');
const guide = readFileSync(join(import.meta.dirname, '../../../docs/guides/http-api.md'), 'utf8');
const functions = [...guide.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block).join('');

it('counts each request of a script among the changes that an upgrade holds', () => {
  const changes = Object.keys(appApiContract)
    .map(splitName)
    .filter(({ method }) => method !== 'GET');
  expect(changes.filter(({ path }) => !isChange(path.replace(/:\w+/g, 'restart'), {}))).toEqual([]);
});

describe.skipIf(skipped(obstacle === null, 'the HTTP API', obstacle ?? ''))('a script', { timeout: 240_000 }, () => {
  const step = story();
  const env = { TOKEN: '', AGENT: '', REGISTRY: '' };
  let cluster: DeployCluster;
  let builder: Server | undefined;
  let ofV2: number | null;

  const shell = (line: string, more = {}) => cluster.exec(['sh', '-c', functions + line], { env: { ...env, ...more } });

  /** Returns the last answer. */
  async function run(line: string, more = {}): Promise<Record<string, unknown>> {
    const { code, stdout, output } = await shell(line, more);
    expect(stdout, output).toMatch(/^\{/);
    const answer = JSON.parse(stdout);
    expect(code === 0, output).toBe(answer.state === 'succeeded');
    return { ...answer, output };
  }

  async function works(line: string, more = {}): Promise<void> {
    const { state, output } = await run(line, more);
    expect(state, `${output}`).toBe('succeeded');
  }

  function example(line: string): Promise<void> {
    expect(guide).toContain(`\n    ${line}\n`);
    return works(line);
  }

  /** Returns the status and the code, as in `404 no-app`. */
  async function refusal(request: string, more = {}): Promise<string> {
    const [method, path, ...rest] = request.split(' ');
    const line = `api -w '\n%{http_code}' -X ${method} $AGENT/v1/apps/${path} ${rest.join(' ')}`;
    const lines = (await shell(line, more)).stdout.split('\n');
    return `${lines.pop()} ${JSON.parse(lines.join('')).code}`;
  }

  const page = async (path = '/') => (await cluster.entry.http(`http://shop.apps.test${path}`)).body;
  /** The router's persistent connections can reach a former instance for 2 s after an update. */
  const seen = (path?: string) => expect.poll(() => page(path), { timeout: 4_000 });
  const instances = async () => (await cluster.app('shop')).processes[0]?.instances ?? [];
  const starts = async () => (await instances()).filter(({ state }) => state === 'ready').map(({ since }) => since);
  const release = async () => (await cluster.app('shop')).release;
  const secrets = async () => Object.keys((await cluster.entry.get<SecretsView>('/v1/apps/shop/secrets')).secrets);
  const atOther = () => ({ AGENT: `http://${cluster.host(2).addr}` });
  const inside = async (name: string, script: string) =>
    (await succeed(cluster.run(['exec', name, '--', '/bin/busybox', 'sh', '-c', script]))).stdout;

  beforeAll(async () => {
    cluster = new DeployCluster(2);
    const imageOf = async (tag: number, settings = '') => ({
      name: `shop:${tag}`,
      config: { Cmd: ['/server'] },
      layer: await tarOf([
        ...withLibraries(['/bin/busybox']),
        { name: 'server', mode: 0o755, content: readFileSync(sampleServer()) },
        { name: 'settings', content: `VERSION=v${tag}\n${settings}` },
        { name: 'data/seed', content: '' },
      ]),
    });
    const images = await Promise.all([imageOf(1), imageOf(2), imageOf(3, 'EXIT=3\n')]);
    const [registry] = await Promise.all([serveImages(cluster, images), cluster.start()]);
    builder = await serveBuilds(cluster.host(1));
    const key = join(cluster.home, 'ci');
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
    env.TOKEN = (await succeed(cluster.run(['users', 'add', 'ci', `${key}.pub`, '--apps', 'shop']))).stdout.trim();
    env.AGENT = `http://${cluster.host(1).addr}`;
    env.REGISTRY = `${registry.STELLWERK_REGISTRY_MIRRORS}/library`;
  }, 300_000);
  afterAll(() => {
    builder?.close();
    return cluster?.stop();
  });

  step('is refused with a status and a code', async () => {
    const image = `"image": "${env.REGISTRY}/shop:1"`;
    const expected: readonly (readonly [string, string])[] = [
      [`POST shop/deploy -d '{${image}}'`, '409 builder-off'],
      [`POST shop/deploy -d '{${image}, "settings": {"memroy": 1}}'`, '400 invalid'],
      [`POST shop/deploy -d '{"image": "./shop.tar"}'`, '400 invalid'],
      [`PUT shop/secrets/0 -d '{"value": "a"}'`, '400 invalid'],
      [`PUT shop/secrets/KEY -d '{"value": ""}'`, '400 invalid'],
      [`POST shop/jobs/report/runs -d '{"args": []}'`, '400 invalid'],
      [`PUT shop/secrets/KEY -d '{"value": 1}'`, '400 invalid'],
      [`PUT shop/processes/web/scale -d '{"instances": -1}'`, '400 invalid'],
      [`POST shop/rollback -d '{"release": 1}'`, '400 invalid'],
      [`PUT shop/processes/web/scale -d '{"instances": 1}'`, '404 no-app'],
      ['POST shop/restart', '404 no-app'],
      ['POST shop/rollback', '404 no-app'],
      ['POST shop/jobs/report/runs', '404 no-app'],
      ['DELETE shop/secrets/KEY', '404 not-found'],
      ['GET shop/results/none', '404 not-found'],
      [`POST blog/deploy -d '{${image}}'`, '403 forbidden'],
      [`PUT blog/secrets/KEY -d '{"value": "a"}'`, '403 forbidden'],
      ['DELETE blog/secrets/KEY', '403 forbidden'],
      [`PUT blog/processes/web/scale -d '{"instances": 1}'`, '403 forbidden'],
      ['POST blog/restart', '403 forbidden'],
      ['POST blog/rollback', '403 forbidden'],
      ['POST blog/jobs/report/runs', '403 forbidden'],
      ['GET blog/results/none', '403 forbidden'],
    ];
    const answers = await Promise.all(expected.map(async ([each]) => [each, await refusal(each)]));
    expect(answers).toEqual(expected);
    expect(await refusal('POST shop/restart', { TOKEN: 'unknown' })).toBe('401 unauthorized');
  });

  step('deploys an image with a secret that it has set before, and changes nothing by repeating that', async () => {
    await works(`change PUT shop/secrets/EARLY -d '{"value": "s3cret-early"}'`);
    await succeed(cluster.run(['builder', 'enable']));
    await example('deploy $REGISTRY/shop:1');
    expect([await page(), await page('/environ')]).toEqual([
      expect.stringContaining('v1'),
      expect.stringContaining('EARLY=s3cret-early'),
    ]);
    expect(await run('deploy $REGISTRY/shop:1', atOther())).toMatchObject({ state: 'succeeded', release: 1 });
    expect(await release()).toBe(1);
  });

  step('deploys a new image only with the settings, and learns of a failure', async () => {
    expect(await refusal(`POST shop/deploy -d '{"image": "${env.REGISTRY}/shop:2"}'`)).toBe('409 needs-settings');
    await works('deploy $REGISTRY/shop:2');
    expect(await run('deploy $REGISTRY/shop:9')).toMatchObject({ state: 'failed', code: 'failed' });
    expect(await run('deploy $REGISTRY/shop:3')).toMatchObject({
      ...{ state: 'failed', code: 'crashed', release: 3 },
      text: expect.stringContaining('with code 3'),
    });
    await seen().toContain('v2');
    await seen('/environ').toContain('EARLY=s3cret-early');
  });

  step('sets a secret, which restarts the app only if the value is new', async () => {
    await example(`change PUT shop/secrets/API_KEY -d '{"value": "s3cret-one"}'`);
    await seen('/environ').toContain('API_KEY=s3cret-one');
    const before = await release();
    await works(`change PUT shop/secrets/API_KEY -d '{"value": "s3cret-one"}'`, atOther());
    expect(await release()).toBe(before);
  });

  step('rolls back with the present secrets, and once for each key', async () => {
    expect(await refusal(`POST shop/rollback -d '{"to": 99}'`)).toBe('404 not-found');
    ofV2 = await release();
    await example('change POST shop/rollback');
    await seen().toContain('v1');
    await seen('/environ').toContain('API_KEY=s3cret-one');
    await works(`change POST shop/rollback -d '{"to": ${ofV2}}'`);
    await seen().toContain('v2');
    for (const _ of [1, 2]) await example(`change POST shop/rollback -H 'Idempotency-Key: undo-17'`);
    await seen().toContain('v1');
    expect(await refusal('POST shop/rollback')).toBe('404 not-found');
    expect(await refusal(`POST shop/restart -H 'Idempotency-Key: undo-17'`)).toBe('422 used-key');
  });

  step('removes a secret, and withdraws one whose release fails', async () => {
    await example('change DELETE shop/secrets/API_KEY');
    await seen('/environ').not.toContain('API_KEY');
    expect(await refusal('DELETE shop/secrets/API_KEY')).toBe('404 not-found');
    expect(await run(`change PUT shop/secrets/EXIT -d '{"value": "3"}'`)).toMatchObject({ state: 'failed' });
    await expect.poll(secrets, patiently).toEqual(['EARLY']);
  });

  step('scales and restarts', async () => {
    for (const _ of [1, 2]) await example(`change PUT shop/processes/web/scale -d '{"instances": 2}'`);
    const before = await starts();
    expect(before).toHaveLength(2);
    await example('change POST shop/restart');
    const after = await starts();
    expect(after.filter((since) => !before.includes(since))).toHaveLength(2);
    for (const _ of [1, 2]) await works(`change POST shop/restart -d '{"process": "web"}' -H 'Idempotency-Key: r'`);
    expect(await refusal(`PUT shop/processes/none/scale -d '{"instances": 1}'`)).toBe('404 not-found');
    expect(await refusal(`POST shop/restart -d '{"process": "none"}'`)).toBe('404 not-found');
    await works(`change PUT shop/processes/web/scale -d '{"instances": "auto"}'`, atOther());
    expect(await starts()).toHaveLength(1);
  });

  step('runs a job, and once for each key at any host', async () => {
    await example('change POST shop/jobs/report/runs');
    for (const at of [{}, atOther()]) await works(`change POST shop/jobs/report/runs -H 'Idempotency-Key: j'`, at);
    expect((await cluster.app('shop')).jobRuns).toMatchObject([{ outcome: 'done', by: 'ci' }, { outcome: 'done' }]);
    expect(await refusal('POST shop/jobs/none/runs')).toBe('404 not-found');
  });

  step('discards written files only with consent', async () => {
    await inside('shop', 'echo monday > /data/app.sqlite');
    await cluster.until('the data', async () => (await instances()).some(({ hasData }) => hasData));
    expect(await refusal(`PUT shop/processes/web/scale -d '{"instances": 0}'`)).toBe('409 needs-consent');
    expect(await refusal(`POST shop/rollback -d '{"to": ${ofV2}}'`)).toBe('409 needs-consent');
    expect(await run('deploy $REGISTRY/shop:2')).toMatchObject({
      ...{ state: 'failed', code: 'needs-consent' },
      warnings: expect.arrayContaining([expect.stringContaining('discards it')]),
    });
    expect(await inside('shop', 'read day < /data/app.sqlite; echo $day')).toBe('monday\n');
    await works(`change POST shop/rollback -d '{"to": ${ofV2}, "yes": true}'`);
    await seen().toContain('v2');
  });

  step('keeps the value of the request that wins against a simultaneous one', async () => {
    for (const [round, at] of [{}, atOther()].entries()) {
      const put = (who: string, more = {}) =>
        run(`change PUT shop/secrets/RACE -d '{"value": "${who}${round}"}'`, more);
      const answers = await Promise.all([put('a'), put('b', at)]);
      expect(answers.filter(({ state }) => state === 'succeeded')).toHaveLength(1);
      const serving = await cluster.entry.get<Release>(`/v1/apps/shop/releases/${await release()}`);
      const stored = await cluster.entry.get<SecretsView>('/v1/apps/shop/secrets');
      expect(stored.secrets.RACE?.sealed).toBe(serving.secrets.RACE);
    }
    await works('change DELETE shop/secrets/RACE');
  });

  step('keeps the volume of a stage with a new image, and learns of a failed job', async () => {
    const settings = {
      ...{ memory: '32Mi', port: 8080, update: { watch: '0s', drain: '0s' }, volumes: { '/data': 'data' } },
      stages: { test: { jobs: { fail: { at: '@yearly', run: ['/bin/busybox', 'false'] } } } },
    };
    const deploy = (tag: number) =>
      works(`change POST shop_test/deploy -d '${JSON.stringify({ image: `${env.REGISTRY}/shop:${tag}`, settings })}'`);
    await deploy(1);
    await inside('shop_test', 'echo kept > /data/file');
    await deploy(2);
    expect(await inside('shop_test', 'read text < /data/file; echo $text')).toBe('kept\n');
    expect(await run('change POST shop_test/jobs/fail/runs')).toMatchObject({ state: 'failed', code: 'crashed' });
  });

  step('cannot deploy a locked app or change its secrets', async () => {
    await cluster.act('shop', { action: 'lock', reason: 'a freeze' });
    await cluster.until('the lock', async () => (await cluster.app('shop')).lock);
    expect(await refusal(`PUT shop/secrets/LATE -d '{"value": "s3cret-late"}'`)).toBe('409 locked');
    expect(await refusal(`POST shop/deploy -d '{"image": "${env.REGISTRY}/shop:1"}'`)).toBe('409 locked');
    expect(await secrets()).toEqual(['EARLY']);
    await cluster.act('shop', { action: 'unlock' });
  });

  step('sends PUT and DELETE through the published web UI', async () => {
    const { certificate, key } = selfSigned('DNS:ui.own.test');
    const [certificateFile, keyFile] = [join(cluster.home, 'ui.crt'), join(cluster.home, 'ui.key')];
    writeFileSync(certificateFile, certificate);
    writeFileSync(keyFile, key);
    writeFileSync(
      join(cluster.home, '.curlrc'),
      `cacert ${certificateFile}\nresolve ui.own.test:443:${cluster.entry.ip}\n`,
    );
    await succeed(cluster.run(['certificates', 'add', 'ui.own.test', certificateFile, keyFile]));
    await succeed(cluster.run(['ui', 'publish', 'ui.own.test']));
    const published = { AGENT: 'https://ui.own.test', CURL_HOME: cluster.home };
    await expect
      .poll(async () => (await shell('api $AGENT/v1/session', published)).output, patiently)
      .toContain('"ci"');
    await works(`change PUT shop_new/secrets/KEY -d '{"value": "s3cret-published"}'`, published);
    expect(await refusal(`DELETE shop_new/secrets/KEY -d '{"yes": 1}'`, published)).toBe('400 invalid');
    await works('change DELETE shop_new/secrets/KEY', published);
  });

  step('leaves an entry in the audit log, but no secret in any file', async () => {
    const audit = JSON.stringify(await cluster.entry.get('/v1/audit?limit=1000'));
    expect(audit).toMatch(
      /"principal":"ci"[^}]*"method":"PUT","path":"\/v1\/apps\/shop\/secrets\/API_KEY","status":202/,
    );
    const folders = cluster.hosts.flatMap((host) =>
      ['log', 'storage', 'sync', 'lithos'].map((name) => host.path(name)),
    );
    expect(spawnSync('grep', ['-rlD', 'skip', 's3cret', ...folders], { encoding: 'utf8' }).stdout).toBe('');
  });

  step('gets the status 503 without a majority', async () => {
    await cluster.host(2).kill('agent');
    await expect
      .poll(() => refusal(`PUT shop/processes/web/scale -d '{"instances": 1}'`), patiently)
      .toBe('503 unavailable');
    const requests = ['POST shop/restart', 'POST shop/rollback', 'POST shop/jobs/report/runs'];
    requests.push(`PUT shop/secrets/LATE -d '{"value": "s3cret-late"}'`);
    for (const request of requests) expect(await refusal(request), request).toMatch(/^503 /);
  });

  step('gets no part of a malformed body back', async () => {
    const { output } = await shell(`change PUT shop/secrets/KEY -d '{"value": s3cret}'`);
    expect(output).toContain('"invalid"');
    expect(output).not.toContain('s3cret');
  });
});
