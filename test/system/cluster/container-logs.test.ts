import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { LogAnswer } from '../../../src/apps/model/logs.ts';
import { Cluster, hostsObstacle } from '../../support/cluster/cluster.ts';
import { installSandboxes } from '../../support/cluster/sandboxes.ts';
import { skipped } from '../../support/skipped.ts';

const talker = `executable: /usr/bin/sh
arguments: [-c, 'n=0; while :; do n=$((n+1)); echo "number $n"; sleep 0.2; done']
environ: { PATH: /usr/bin }
volumes:
  /usr: !Readonly /usr
`;

const sources = ['n1 app/talk.0', 'n1 app/talk.1', 'n2 app/talk.0'];

const reason = hostsObstacle('curl');
const isSkipped = skipped(reason === null, 'logs of several hosts', reason ?? '');

describe.skipIf(isSkipped)('stellwerk logs', () => {
  let cluster: Cluster;
  const want = (number: number, instances: number): void =>
    writeFileSync(
      cluster.host(number).path('lithos/processes/app.yaml'),
      `talk: { image: app, config: /config/talk.yaml, instances: ${instances} }\n`,
    );

  beforeAll(async () => {
    cluster = new Cluster(2);
    installSandboxes(cluster, {
      sandboxes: ['app'],
      agentOptions: ['--interval', '1000'],
      image: { 'config/talk.yaml': talker },
    });
    want(1, 2);
    want(2, 1);
    await cluster.switchOn();
    await linesOfAll();
  });
  afterAll(() => cluster?.stop());

  const logs = (...words: readonly string[]) => cluster.host(1).run(['logs', ...words]);
  /** The last 30 lines span two seconds, in which a container on a busy machine may print nothing. */
  const linesOfAll = () =>
    cluster.until(
      'all three have printed',
      async () => {
        const ended = await logs('app', '-n', '30');
        return sources.every((source) => ended.stdout.includes(`${source}: number`)) && ended;
      },
      { intervalMs: 1_000 },
    );

  it('prints the lines of all hosts in order of time', async () => {
    const { code, stdout: out } = await linesOfAll();
    expect(code).toBe(0);
    const lines = out.trimEnd().split('\n');
    expect(lines.length).toBeLessThanOrEqual(30);
    for (const line of lines) expect(line).toMatch(/^n[12] app\/talk\.[01]: (number \d+|----- Starting .* -----)$/);
    for (const source of sources) expect(out).toContain(`${source}: number`);

    const json = await logs('app/talk.0', '--json', '--since', '1h');
    const parsed = json.stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as LogAnswer['lines'][number]);
    const times = parsed.map(({ time }) => time ?? 0);
    expect(times).toEqual(times.toSorted((a, b) => a - b));
    expect(new Set(parsed.map(({ instance }) => instance))).toEqual(new Set(['app/talk.0']));
  });

  it('needs a token also on the machine itself, and suggests names', async () => {
    expect(await logs('app', '--token-file', '/dev/null')).toMatchObject({ code: 1 });
    const { status } = await cluster.host(1).api.get('/v1/logs/app/talk.1?host=n1');
    expect(status).toBe(200);
    expect(
      await cluster
        .host(1)
        .exec(['curl', '-s', '-o', '/dev/null', '-w', '%{http_code}', 'http://127.0.0.1:8379/v1/logs/app']),
    ).toMatchObject({ stdout: '401' });
    const peer = await cluster.host(1).api.post('/v1/peer/logs', {
      name: { sandbox: 'app' },
      lines: 1,
      since: null,
      after: null,
    });
    expect(peer.status).toBe(403);
    const wrong = await logs('app/tolk');
    expect(wrong).toMatchObject({ code: 1, stdout: '' });
    expect(wrong.stderr).toContain('no container "app/tolk" on any host; the nearest names: app/talk');
    expect(await logs('app', '--to', '127.0.0.1:9')).toMatchObject({ code: 3 });
  });

  it('follows old and new instances, and names a host that does not answer', async () => {
    const following = logs('app', '-f', '-n', '0');
    const numbers = (source: string): number[] =>
      [...following.output().matchAll(new RegExp(`^${source}: number (\\d+)$`, 'gm'))].map(([, number]) =>
        Number(number),
      );
    await cluster.until(
      'lines of both',
      () => numbers('n1 app/talk.0').length > 3 && numbers('n2 app/talk.0').length > 3,
    );
    want(2, 2);
    await cluster.host(2).tree.reload();
    await cluster.until('the new instance', () => numbers('n2 app/talk.1').length > 3);
    expect(numbers('n2 app/talk.1')[0]).toBe(1);

    cluster.network.connect(2, false);
    await cluster.until('its name', () => /^stellwerk logs: n2: no logs: /m.test(following.output()));
    cluster.network.connect(2, true);
    const before = numbers('n2 app/talk.0').length;
    await cluster.until('its lines', () => numbers('n2 app/talk.0').length > before + 20);
    // No line is missing or duplicated, even across the interruption.
    for (const source of ['n1 app/talk.0', 'n1 app/talk.1', 'n2 app/talk.0', 'n2 app/talk.1']) {
      const found = numbers(source);
      expect(found).toEqual(found.map((_, index) => (found[0] ?? 0) + index));
    }
  });
});
