import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { newAppKeys } from '../src/apps/setup/keys.ts';
import { noProgress } from '../src/features/log-drains/api.ts';
import { sealTarget, type Target } from '../src/features/log-drains/target.ts';
import { startThread } from '../src/features/log-drains/thread.ts';
import { packageRoot } from '../src/native/load.ts';
import { threadProgram } from '../src/native/thread-program.ts';
import { readPrivateKeys } from '../src/ssh/private-key.ts';
import { publicKeyLine } from '../src/ssh/public-key.ts';
import { selfSigned } from '../test/apps/self-signed.ts';
import { type BenchRow, benchRow } from './row.ts';

const ports = { otlp: 29_131, syslog: 29_132, dead: 29_133 } as const;
const linesPerSecond = 5_000;
const warmUpMs = 5_000;
const measuredMs = 25_000;

/** The receivers and the app run in another process, so that their CPU time does not count. Its log rotates at 10 MiB. */
const surroundings = `
  const fs = require('node:fs');
  const [path, key, cert] = JSON.parse(process.argv[1]);
  require('node:http').createServer((request, reply) => request.resume().on('end', () => reply.end())).listen(${ports.otlp}, '127.0.0.1');
  require('node:tls').createServer({ key, cert }, (socket) => socket.resume().on('error', () => {})).listen(${ports.syslog}, '127.0.0.1');
  const startMs = Date.now();
  let written = 0;
  setInterval(() => {
    let text = '';
    for (; written < (Date.now() - startMs) * ${linesPerSecond / 1000}; written++)
      text += new Date().toISOString() + ' ' + JSON.stringify({ level: 'info', message: 'the order is stored', path: '/api/orders/' + written, request: require('node:crypto').randomUUID(), ms: Math.random() * 100, status: 200 }) + '\\n';
    fs.appendFileSync(path, text);
    if (fs.statSync(path).size < 10 * 2 ** 20) return;
    for (const [from, to] of [['.2', '.3'], ['.1', '.2'], ['', '.1']]) if (fs.existsSync(path + from)) fs.renameSync(path + from, path + to);
  }, 10);`;

/** Runs the agent's thread for drains in this process, which does nothing else. */
export async function measure(): Promise<readonly BenchRow[]> {
  const tls = selfSigned('IP:127.0.0.1');
  const cases = [
    ['by OTLP', `http://127.0.0.1:${ports.otlp}`, null],
    ['by syslog over TLS', `syslog+tls://127.0.0.1:${ports.syslog}`, tls.certificate],
    ['for a dead receiver', `http://127.0.0.1:${ports.dead}`, null],
  ] as const;
  const rows: BenchRow[] = [];
  for (const [how, url, roots] of cases) {
    const value = await percentOfCore({ url, roots, headers: [] }, tls);
    const figure = `CPU for ${linesPerSecond} lines a second ${how}`;
    rows.push(benchRow({ bench: 'log-drains', figure, value, unit: '% of a core' }, { maxValue: 25 }));
  }
  return rows;
}

async function percentOfCore(target: Target, tls: ReturnType<typeof selfSigned>): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  const [keyFile, log] = [join(folder, 'secrets.key'), join(folder, 'app@shop/web-r1-0.0.log')];
  mkdirSync(join(folder, 'app@shop'));
  writeFileSync(keyFile, newAppKeys().secrets, { mode: 0o600 });
  const read = readPrivateKeys(keyFile);
  const [key] = 'problem' in read ? [] : read.keys;
  if (key === undefined) throw new Error(`${keyFile} has no key`);
  const sealed = sealTarget(target, publicKeyLine(key.publicKey));
  const drain = {
    name: 'bench',
    origin: '',
    sealed,
    apps: null,
    requests: true,
    addedAt: 1,
    selectedAt: 1,
    at: 1,
    by: '',
  };
  const folders = { output: folder, requests: join(folder, 'requests') };
  const words = ['-e', surroundings, JSON.stringify([log, tls.key, tls.certificate])];
  const child = spawn(process.execPath, words, { stdio: 'inherit' });
  const ended = once(child, 'exit');
  let progress = noProgress;
  const thread = startThread(
    threadProgram(pathToFileURL(join(packageRoot(), 'dist/log-drains-worker.cjs'))),
    { drains: [drain], folders, positions: join(folder, 'positions'), keyFile, hostname: 'bench' },
    (report) => {
      if ('progress' in report) progress = report.progress;
    },
  );
  try {
    const handled = (): number => (target.url.endsWith(`:${ports.dead}`) ? progress.waiting : progress.sent);
    await sleep(warmUpMs);
    const [before, cpu] = [handled(), process.cpuUsage()];
    await sleep(measuredMs);
    const { user, system } = process.cpuUsage(cpu);
    const seconds = (handled() - before) / linesPerSecond;
    if (seconds * 1000 < 0.8 * measuredMs || progress.loss !== null)
      throw new Error(`the drain has not kept up: ${thread.failure() ?? JSON.stringify(progress)}`);
    return (100 * (user + system)) / 1e6 / seconds;
  } finally {
    await thread.stop('at-once');
    child.kill('SIGKILL');
    await ended;
    rmSync(folder, { recursive: true, force: true });
  }
}
