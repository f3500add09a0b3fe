import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { LogAnswer } from '../../src/agent/logs/api.ts';
import { packageRoot } from '../../src/native/load.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { type WholeNodes, wholeNodes } from './whole-nodes.ts';

const patience = 180_000;
const program = join(packageRoot(), 'bin', 'stellwerk.js');
const talker = `executable: /usr/bin/sh
arguments: [-c, 'n=0; while :; do n=$((n+1)); echo "number $n"; sleep 0.2; done']
environ: { PATH: /usr/bin }
volumes:
  /usr: !Readonly /usr
`;

const reason = process.getuid?.() === 0 ? missingPrograms('ip', 'nsenter', 'curl') : 'needs root';
const isSkipped = skipped(reason === null, 'logs of several hosts', reason ?? '');

describe.skipIf(isSkipped)('stellwerk logs', () => {
  let nodes: WholeNodes;
  const children: ChildProcess[] = [];
  const want = (number: number, instances: number): void =>
    writeFileSync(
      join(nodes.dir, nodes.name(number), 'lithos/processes/app.yaml'),
      `talk: { image: app, config: /config/talk.yaml, instances: ${instances} }\n`,
    );

  beforeAll(async () => {
    nodes = wholeNodes({
      count: 2,
      prefix: 'logs',
      sandboxes: ['app'],
      agentOptions: ['--interval', '1000'],
      image: (root) => writeFileSync(join(root, 'config', 'talk.yaml'), talker),
    });
    want(1, 2);
    want(2, 1);
    await Promise.all([nodes.boot(1), nodes.boot(2)]);
    await until('they know each other', async () =>
      (await nodes.overview(1)).nodes.every(({ reachable }) => reachable),
    );
    await until('both are running', async () =>
      (await nodes.overview(1)).nodes.every(({ containers }) => containers.length > 0),
    );
  }, patience);
  afterAll(async () => {
    for (const child of children) child.kill('SIGKILL');
    await nodes?.stop();
  }, patience);

  const until = async (what: string, look: () => boolean | Promise<boolean>): Promise<void> => {
    const end = Date.now() + 90_000;
    while (!(await Promise.resolve(look()).catch(() => false))) {
      if (Date.now() > end) throw new Error(`never: ${what}\n${nodes.agentLog(1)}`);
      await sleep(200);
    }
  };
  const words = (number: number, ...more: string[]): string[] => [
    `--net=/run/netns/logs-${number}`,
    ...[process.execPath, program, 'logs', ...more],
  ];
  const withToken = (): string[] => ['--token-file', join(nodes.dir, 'token')];
  const logs = async (...more: string[]): Promise<{ code: number; out: string; err: string }> => {
    try {
      const { stdout, stderr } = await promisify(execFile)('nsenter', words(1, ...more));
      return { code: 0, out: stdout, err: stderr };
    } catch (error) {
      const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
      return { code, out: stdout, err: stderr };
    }
  };

  it(
    'prints the lines of all hosts in order of time',
    async () => {
      const { code, out } = await logs('app', '-n', '30', ...withToken());
      expect(code).toBe(0);
      const lines = out.trimEnd().split('\n');
      expect(lines.length).toBeLessThanOrEqual(30);
      for (const line of lines) expect(line).toMatch(/^n[12] app\/talk\.[01]: (number \d+|----- Starting .* -----)$/);
      for (const source of ['n1 app/talk.0', 'n1 app/talk.1', 'n2 app/talk.0'])
        expect(out).toContain(`${source}: number`);

      const json = await logs('app/talk.0', '--json', '--since', '1h', ...withToken());
      const parsed = json.out
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line) as LogAnswer['lines'][number]);
      const times = parsed.map(({ time }) => time ?? 0);
      expect(times).toEqual(times.toSorted((a, b) => a - b));
      expect(new Set(parsed.map(({ instance }) => instance))).toEqual(new Set(['app/talk.0']));
    },
    patience,
  );

  it(
    'needs a token also on the machine itself, and suggests names',
    async () => {
      expect(await logs('app', '--token-file', '/dev/null')).toMatchObject({ code: 1 });
      const { status } = await nodes.get(1, '/v1/logs/app/talk.1?host=n1');
      expect(status).toBe(200);
      const bare = await promisify(execFile)('nsenter', [
        '--net=/run/netns/logs-1',
        ...['curl', '-s', '-o', '/dev/null', '-w', '%{http_code}', 'http://127.0.0.1:8379/v1/logs/app'],
      ]);
      expect(bare.stdout).toBe('401');
      const peer = await nodes.post(1, '/v1/peer/logs', {
        name: { sandbox: 'app' },
        lines: 1,
        since: null,
        after: null,
      });
      expect(peer.status).toBe(403);
      const wrong = await logs('app/tolk', ...withToken());
      expect(wrong).toMatchObject({ code: 1, out: '' });
      expect(wrong.err).toContain('no container "app/tolk" on any host; the nearest names: app/talk');
      expect(await logs('app', '--to', '127.0.0.1:9', ...withToken())).toMatchObject({ code: 3 });
    },
    patience,
  );

  it(
    'follows old and new instances, and names a host that does not answer',
    async () => {
      const child = spawn('nsenter', words(1, 'app', '-f', '-n', '0', ...withToken()), {
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      children.push(child);
      let out = '';
      let err = '';
      child.stdout.on('data', (chunk) => (out += chunk));
      child.stderr.on('data', (chunk) => (err += chunk));
      const numbers = (source: string): number[] =>
        [...out.matchAll(new RegExp(`^${source}: number (\\d+)$`, 'gm'))].map(([, number]) => Number(number));
      await until('lines of both', () => numbers('n1 app/talk.0').length > 3 && numbers('n2 app/talk.0').length > 3);
      want(2, 2);
      const switched = spawn('nsenter', [
        '--net=/run/netns/logs-2',
        ...[process.execPath, program, 'lithos', 'switch', '--master', join(nodes.dir, 'n2/lithos/master.yaml'), 'app'],
        join(nodes.dir, 'n2/lithos/processes/app.yaml'),
      ]);
      children.push(switched);
      await until('the new instance', () => numbers('n2 app/talk.1').length > 3);
      expect(numbers('n2 app/talk.1')[0]).toBe(1);

      nodes.linkDown(2);
      await until('its name', () => /^stellwerk logs: n2: no logs: /m.test(err));
      nodes.linkUp(2);
      const before = numbers('n2 app/talk.0').length;
      await until('its lines', () => numbers('n2 app/talk.0').length > before + 20);
      // No line is missing or duplicated, even across the interruption.
      for (const source of ['n1 app/talk.0', 'n1 app/talk.1', 'n2 app/talk.0', 'n2 app/talk.1']) {
        const found = numbers(source);
        expect(found).toEqual(found.map((_, index) => (found[0] ?? 0) + index));
      }
    },
    patience,
  );
});
