import { type ChildProcess, spawn } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { packageRoot } from '../src/native/load.ts';

/** A process whose environment names the files with its metrics, like any program that uses clients/. */
export function exporter(path: string, counters: number): ChildProcess {
  const lines = Array.from({ length: counters }, (_, n) => `counter 8: {"metric":"m${n}","group":"bench"}\n`);
  writeFileSync(`${path}.values`, Buffer.alloc(8 * counters, 1));
  writeFileSync(`${path}.meta`, lines.join(''));
  return spawn('sleep', ['3600'], {
    env: { ...process.env, CANTAL_PATH: path, CANTAL_APPNAME: basename(path) },
    stdio: 'ignore',
  });
}

/** The quickstart's scheduler and templates for this one node. No tree runs, so roles are rendered but not applied. */
export function quickstartWords(folder: string): readonly string[] {
  const config = join(folder, 'config');
  for (const part of ['scheduler', 'templates', 'runtime']) {
    cpSync(join(packageRoot(), 'examples/quickstart', part), join(config, part), { recursive: true });
  }
  writeFileSync(join(config, 'runtime/quickstart/nodes.yaml'), 'nodes:\n  bench: { ip: 127.0.0.1, web_port: 28400 }\n');
  return ['--config-dir', config, '--hostname', 'bench', '--dry-run', '--lithos-master', join(folder, 'master.yaml')];
}

/** Reads its receivers from FOLDER/carbon. */
export function agent(folder: string, port: number, more: readonly string[] = []): ChildProcess {
  const dirs = ['storage', 'log', 'carbon'].map((name) => join(folder, name));
  for (const dir of dirs) mkdirSync(dir, { recursive: true });
  const [storage = '', log = '', carbon = ''] = dirs;
  const words = [
    ...[join(packageRoot(), 'bin/stellwerk.js'), 'agent', '--port', String(port), '--carbon-dir', carbon],
    ...[...quickstartWords(folder), '--storage-dir', storage, '--log-dir', log, ...more],
  ];
  return spawn(process.execPath, words, { stdio: 'ignore' });
}

interface AgentStatus {
  readonly health: { readonly series: number };
  readonly http: { readonly backend: string; readonly fallback_reason: string | null };
}

export async function settled(
  port: number,
  series: number,
): Promise<{ readonly http: AgentStatus['http']; readonly series: number }> {
  await answers(port, '/health');
  for (let attempt = 0; attempt < 100; attempt++) {
    const { health, http } = (await (await ask(port, '/status')).json()) as AgentStatus;
    if (health.series > series) return { http, series: health.series };
    await sleep(500);
  }
  throw new Error(`the agent does not see ${series} series`);
}

export function ask(port: number, path: string): Promise<Response> {
  return fetch(`http://127.0.0.1:${port}${path}`);
}

export async function answers(port: number, path: string): Promise<void> {
  for (let attempt = 0; attempt < 600; attempt++) {
    const found = await ask(port, path).catch(() => null);
    if (found?.ok) return;
    await sleep(200);
  }
  throw new Error(`nobody answers at port ${port}`);
}

/** Reads the page's stream in another process, so that the cost of reading does not count for the agent. */
export class WebSocketClient {
  messages = 0;
  readonly #child: ChildProcess;

  constructor(port: number) {
    // The library answers pings; the agent closes a connection that does not.
    const program = `new (require('ws'))('ws://127.0.0.1:${port}/v1/live').on('message', () => process.stdout.write('.'));`;
    this.#child = spawn(process.execPath, ['-e', program], {
      cwd: packageRoot(),
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#child.stdout?.on('data', (bytes: Buffer) => {
      this.messages += bytes.length;
    });
  }
  close(): void {
    this.#child.kill('SIGKILL');
  }
}
