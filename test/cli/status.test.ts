import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { stallText } from '../../src/agent/drain/model/work.ts';
import type { Overview } from '../../src/agent/overview/api.ts';
import { statusCommand } from '../../src/cli/cluster/status/command.ts';
import { clusterText } from '../../src/cli/cluster/status/text.ts';
import { simulatedOverview } from '../web/simulated.ts';

const now = 1_764_000_000_000;
const overview = simulatedOverview(now, 1);

describe('the text of stellwerk status', () => {
  it('has a summary and all problems', () => {
    const text = clusterText(overview);
    expect(text).toContain('hosts      2 of 3: node1, node2, node3 (suspect)\nleader     node2\nversion    0.1.0\n');
    expect(text).toContain('quickstart/load 1, quickstart/web 10, quickstart/worker 4 of 5\n\n2 problems:\n');
    expect(text).toMatch(
      /error {5}node2: 1 of 2 instances of quickstart\/worker keeps failing: exit code 1\n {10}since 2025-\d\d-\d\d \d\d:\d\d:\d\d \(65 s\)\n {10}\| worker: cannot read/,
    );
    expect(clusterText({ ...overview, problems: [] })).toMatch(/\nno problems\n$/);
  });

  it('sends no control characters to the terminal', () => {
    const [problem] = overview.problems;
    if (problem === undefined) throw new Error('no problem');
    const evil = { ...problem, message: 'a\x1b[2Jb', output: ['\x07c'] };
    // biome-ignore lint/suspicious/noControlCharactersInRegex: these must not be there.
    expect(clusterText({ ...overview, problems: [evil] })).not.toMatch(/[\x00-\x09\x0b-\x1f]/);
  });
});

it('does not say "no problems" while another data centre has some', () => {
  expect(clusterText({ ...overview, problems: [] }, [], ['fra'])).toMatch(/\n\ndata centres with problems: fra\n$/);
});

it('names the drained hosts with their reasons', () => {
  expect(clusterText(overview, [], [], { a: '', b: 'new disk' })).toContain('\ndrained    a, b (new disk)\n');
  expect(clusterText(overview)).not.toContain('drained');
});

it('drain names a problem that keeps the scheduler from moving work', () => {
  const { hostname } = overview.nodes.find(({ containers }) => containers.length > 0)!;
  const withKind = (kind: string) => ({
    ...overview,
    problems: [{ ...overview.problems[0]!, kind, message: 'It is held', advice: 'Correct it.' }],
  });
  expect(stallText(hostname, withKind('apps-dropped'), [])).toMatch(/cannot leave yet\. It is held\. Correct it\.$/);
  expect(stallText('an empty host', withKind('apps-dropped'), [])).toBeNull();
  expect(stallText(hostname, withKind('disk-full'), [])).toBeNull();
});

describe('stellwerk status', () => {
  const folder = mkdtempSync(join(tmpdir(), 'status-'));
  const tokenFile = join(folder, 'token');
  writeFileSync(tokenFile, 'a-secret-of-this-test\n', { mode: 0o600 });
  const servers: Server[] = [];
  afterEach(() => {
    vi.restoreAllMocks();
    process.exitCode = undefined;
  });
  afterAll(() => {
    for (const server of servers) server.close();
    rmSync(folder, { recursive: true });
  });

  /** Queries a test server that gives this answer, or closes the connection if it is null. */
  async function ask(answer: Partial<Overview> | null, ...words: string[]) {
    const server = createServer((request, reply) => {
      if (answer === null) return request.socket.destroy();
      reply.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(answer));
    }).listen(0, '127.0.0.1');
    servers.push(server);
    await once(server, 'listening');
    const said = { out: '', err: '' };
    const keep = (stream: 'stdout' | 'stderr', name: 'out' | 'err') =>
      vi.spyOn(process[stream], 'write').mockImplementation((text) => {
        said[name] += String(text);
        return true;
      });
    keep('stdout', 'out');
    keep('stderr', 'err');
    const to = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    await statusCommand().parseAsync(['--to', to, '--token-file', tokenFile, ...words], { from: 'user' });
    vi.restoreAllMocks();
    return { code: process.exitCode, ...said };
  }

  it('exits with 0, 1 or 3', async () => {
    expect(await ask({ ...overview, problems: [] })).toMatchObject({ code: 0, err: '' });
    expect(await ask(overview)).toMatchObject({ code: 1, err: '' });
    expect(await ask(null)).toMatchObject({ code: 3, out: '', err: expect.stringContaining('stellwerk status: ') });
  });

  it('prints the problems as they are with --json', async () => {
    const { out } = await ask(overview, '--json');
    expect(JSON.parse(out)).toMatchObject({ leader: 'node2', problems: overview.problems });
  });
});
