import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { PeerTlsStatus } from '../../../src/agent/peers/link.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { freePort } from '../../support/free-port.ts';
import { patientNetwork } from '../../support/timing.ts';
import { untilPasses } from '../../support/until.ts';

const program = join(packageRoot(), 'bin/stellwerk.js');
const folder = mkdtempSync(join(tmpdir(), 'peer-tls-'));
const agents: ChildProcess[] = [];
afterEach(async () => {
  await Promise.all(agents.map(end));
  rmSync(folder, { recursive: true, force: true });
});

async function end(agent: ChildProcess): Promise<void> {
  if (agent.exitCode !== null || agent.signalCode !== null) return;
  const exit = once(agent, 'exit');
  agent.kill('SIGKILL');
  await exit;
}

const idOf = (number: number): string => String(number).repeat(32);
const hostOf = (number: number): string => `127.0.0.${number}`;

function start(number: number, port: number, words: readonly string[] = []): ChildProcess {
  const all = [
    ...['cantal-agent', '--host', hostOf(number), '--port', String(port), '--override-machine-id', idOf(number)],
    ...['--cluster-name', 'tls', '--cluster-key', join(folder, 'key'), '--join', `${hostOf(3 - number)}:${port}`],
    ...['--storage-dir', join(folder, `storage${number}`), '--config-dir', folder],
    ...['--network', patientNetwork, ...words],
  ];
  const agent = spawn(process.execPath, [program, ...all], { stdio: 'ignore' });
  agents.push(agent);
  return agent;
}

/** Whether this host has an open TCP connection to the address, as proc_net_tcp(5) lists them. */
function isConnected(number: number, port: number): boolean {
  const hex = (value: number, digits: number) => value.toString(16).toUpperCase().padStart(digits, '0');
  const remote = `${hex(number, 2)}00007F:${hex(port, 4)} 01`;
  return readFileSync('/proc/net/tcp', 'utf8').includes(remote);
}

test('agents ask each other over TLS, and without it if one of them has switched it off', async () => {
  const port = await freePort();
  writeFileSync(join(folder, 'key'), `${'5e'.repeat(32)}\n`, { mode: 0o600 });
  const status = async (number: number): Promise<PeerTlsStatus> => {
    const reply = await fetch(`http://${hostOf(number)}:${port}/status`);
    return ((await reply.json()) as { peer_tls: PeerTlsStatus }).peer_tls;
  };
  /** Agent 1 asks both, which opens a stream to the other one. */
  const asked = async (): Promise<void> => {
    // One series, because a busy machine has more than a peer may send.
    const rules = {
      load: { series: { source: 'Fine', condition: ['Eq', 'metric', 'memory.MemTotal'] }, extract: ['Tip'] },
    };
    const reply = await fetch(`http://${hostOf(1)}:${port}/v1/query_by_host?deadline_ms=10000`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ rules }),
    });
    const text = await reply.text();
    expect(reply.status, text).toBe(200);
    const { by_host: answers } = JSON.parse(text) as { by_host: object };
    expect(Object.keys(answers).sort()).toEqual([idOf(1), idOf(2)]);
  };

  start(1, port);
  const second = start(2, port);
  await untilPasses(asked);
  await untilPasses(async () => expect(isConnected(2, port + 2)).toBe(true));
  const fine = { mode: 'auto', port: port + 2, problem: null, unencrypted: [], blocked: [] };
  for (const number of [1, 2]) expect(await status(number)).toEqual(fine);
  // Idle connections of this test and of the first question end soon. The stream of the agent stays.
  await untilPasses(async () => expect(isConnected(2, port)).toBe(false));
  expect(isConnected(2, port + 2)).toBe(true);

  await end(second);
  start(2, port, ['--peer-tls', 'off']);
  await untilPasses(async () => {
    await asked();
    expect(isConnected(2, port)).toBe(true);
    expect((await status(1)).unencrypted).toMatchObject([{ reason: expect.stringContaining('--peer-tls off') }]);
  });
});
