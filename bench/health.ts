import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type BenchRow, benchRow } from './row.ts';
import { agent, ask, exporter, settled, WebSocketClient } from './running-agent.ts';

const ports = { agent: 29_121, plain: 29_122, carbon: 29_123, push: 29_124, dead: 29_125 } as const;
const programs = 10;
const countersEach = 10_000;
const warmUpMs = 25_000;
const measuredMs = 40_000;
const pauseMs = 20;

/** Receivers and scraper run in another process, so that they do not delay the measuring client. */
const load = `
  require('node:net').createServer((socket) => socket.resume().on('error', () => {})).listen(${ports.carbon}, '127.0.0.1');
  require('node:http').createServer((request, reply) => request.resume().on('end', () => reply.end())).listen(${ports.push}, '127.0.0.1');
  setInterval(() => require('node:http').get('http://127.0.0.1:${ports.agent}/metrics', (reply) => reply.resume()).on('error', () => {}), 5000);`;
const idle = `require('node:http').createServer((_, reply) => reply.end()).listen(${ports.plain}, '127.0.0.1');`;

const receivers = {
  'main.carbon.yaml': `host: 127.0.0.1\nport: ${ports.carbon}\nenable-application-metrics: true\n`,
  'main.remote-write.yaml': `url: http://127.0.0.1:${ports.push}/\npattern: '^m\\d+$'\n`,
  'dead.otlp.yaml': `url: http://127.0.0.1:${ports.dead}/\n`,
};

/** Latency of a busy agent. The peer is an idle server at the same time, which shows the delays of the machine itself. */
export async function measure(): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  mkdirSync(join(folder, 'carbon'));
  for (const [name, text] of Object.entries(receivers)) writeFileSync(join(folder, 'carbon', name), text);
  const children = [
    ...Array.from({ length: programs }, (_, index) => exporter(join(folder, `program${index}`), countersEach)),
    ...[load, idle].map((program) => spawn(process.execPath, ['-e', program], { stdio: 'inherit' })),
    agent(folder, ports.agent),
  ];
  let page: WebSocketClient | null = null;
  try {
    const { series } = await settled(ports.agent, programs * countersEach - 1);
    page = new WebSocketClient(ports.agent);
    await sleep(warmUpMs);
    const [health, control, peerValue] = await Promise.all([
      percentile99(ports.agent, '/health'),
      percentile99(ports.agent, '/v1/drained'),
      percentile99(ports.plain, '/'),
    ]);
    const { sinks } = (await (await ask(ports.agent, '/v1/sinks')).json()) as { sinks: readonly { sent?: number }[] };
    if (!sinks.some(({ sent = 0 }) => sent > series)) throw new Error(`too little was sent: ${JSON.stringify(sinks)}`);
    const row = { bench: 'health', unit: 'ms', peer: 'idle node:http', peerValue };
    return [
      benchRow({ ...row, figure: `/health with ${series} series, 99th percentile`, value: health }, { maxValue: 20 }),
      benchRow({ ...row, figure: 'an answer of the control loop, 99th percentile', value: control }),
    ];
  } finally {
    page?.close();
    for (const child of children) child.kill('SIGKILL');
    await sleep(200);
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Does not wait for an answer before the next request, because a long stall would count only once. */
async function percentile99(port: number, path: string): Promise<number> {
  const timed = async (number: number): Promise<number> => {
    await sleep(number * pauseMs);
    const start = performance.now();
    // Equal requests would share one answer.
    const reply = await ask(port, `${path}?request=${number}`);
    await reply.arrayBuffer();
    if (!reply.ok) throw new Error(`${path}: status ${reply.status}`);
    return performance.now() - start;
  };
  const times = await Promise.all(Array.from({ length: measuredMs / pauseMs }, (_, number) => timed(number)));
  return times.sort((a, b) => a - b)[Math.floor(times.length * 0.99)] ?? Number.NaN;
}
