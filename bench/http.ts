import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { packageRoot } from '../src/native/load.ts';
import { type Monitor, startNodeExporter } from './monitors.ts';
import { itself, Peers } from './peers.ts';
import { need } from './programs.ts';
import { type BenchRow, benchRow, median } from './row.ts';
import { agent, answers, ask, exporter, settled } from './running-agent.ts';

const programs = 20;
const countersEach = 500;
const ports = { agent: 29_111, plain: 29_112, exporter: 29_113 } as const;
const paths = ['/health', '/v1/overview', '/v1/metrics.json', '/metrics'] as const;
const connections = 50;
const rounds = 3;
const secondsEach = 2;
const run = promisify(execFile);

/**
 * Requests per second of an agent with 10 000 exported metrics and a scan every 2 s. Compares it with a minimal server
 * of the same library that sends the same bytes from memory. wrk creates the load (1 thread, 50 connections), in
 * alternating rounds.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  need('wrk');
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  const children: ChildProcess[] = [];
  const peers = new Peers();
  let monitor: Monitor | undefined;
  try {
    for (let index = 0; index < programs; index++)
      children.push(exporter(join(folder, `program${index}`), countersEach));
    children.push(agent(folder, ports.agent));
    const { http, series } = await settled(ports.agent, programs * countersEach);
    const files = await Promise.all(
      paths.map(async (path, index) => [path, await saved(folder, path, index)] as const),
    );
    children.push(plainServer(http.backend, Object.fromEntries(files)));
    await answers(ports.plain, '/health');

    monitor = await peers.attempt('node_exporter', () => startNodeExporter(ports.exporter));

    const rows: BenchRow[] = [];
    for (const path of paths) {
      const rates = { agent: [] as number[], plain: [] as number[] };
      for (let round = 0; round < rounds; round++) {
        for (const who of ['agent', 'plain'] as const) rates[who].push(await rate(ports[who], path));
        // node_exporter refuses more than 40 requests at once.
        if (path === '/metrics') await peers.measure('node_exporter', () => rate(ports.exporter, path, 10));
      }
      const why = http.fallback_reason === null ? '' : ` (no uWebSockets.js: ${http.fallback_reason})`;
      const own = {
        bench: 'http',
        figure: `${path} with ${series} series${why}`,
        unit: 'requests/s',
        value: median(rates.agent),
      };
      rows.push(benchRow({ ...own, peer: `plain ${http.backend}`, peerValue: median(rates.plain) }, { minRatio: 0.8 }));
      if (path === '/metrics') rows.push(peers.row(own, 'node_exporter', itself, { minRatio: 5 }));
    }
    return rows;
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await monitor?.stop();
    await sleep(200);
    rmSync(folder, { recursive: true, force: true });
  }
}

async function saved(folder: string, path: string, index: number): Promise<string> {
  const file = join(folder, `body${index}`);
  writeFileSync(file, Buffer.from(await (await ask(ports.agent, path)).arrayBuffer()));
  return file;
}

/** A minimal server that sends constant bytes, with the library that the agent uses. */
function plainServer(backend: string, files: Readonly<Record<string, string>>): ChildProcess {
  const library = join(packageRoot(), 'prebuilds', `linux-${process.arch}`, `uws_${process.versions.modules}.node`);
  const bodies = `const { readFileSync } = require('node:fs');
    const bodies = new Map(Object.entries(${JSON.stringify(files)}).map(([path, file]) => [path, readFileSync(file)]));`;
  const program =
    backend === 'node:http' || !existsSync(library)
      ? `${bodies} require('node:http').createServer((request, response) => response.end(bodies.get(request.url)))
          .listen(${ports.plain}, '127.0.0.1');`
      : `${bodies} const loaded = { exports: {} }; process.dlopen(loaded, ${JSON.stringify(library)});
          loaded.exports.App().get('/*', (response, request) => { response.end(bodies.get(request.getUrl())); })
          .listen('127.0.0.1', ${ports.plain}, () => {});`;
  return spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'ignore', 'inherit'] });
}

async function rate(port: number, path: string, clients = connections): Promise<number> {
  const words = ['-t1', `-c${clients}`, `-d${secondsEach}s`, `http://127.0.0.1:${port}${path}`];
  const { stdout } = await run('wrk', words);
  if (/Non-2xx/.test(stdout)) throw new Error(`${path}: not all answers were 200\n${stdout}`);
  return Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1]);
}
