import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { must, need } from './programs.ts';

/** A running monitoring program of Debian. Its methods throw if it has ended. */
export interface Monitor {
  /** Processor time since its start, with that of its ended children. */
  cpuUs(): number;
  memory(): Memory;
  /** All metrics, as text for Prometheus. */
  scrape(): Promise<string>;
  /** The number of metrics. */
  metrics(): Promise<number>;
  readonly url: string;
  stop(): Promise<void>;
}

/** Resident memory in MiB. `files`: clean pages of programs and libraries, which processes can share. */
export interface Memory {
  readonly all: number;
  readonly files: number;
  /** The maximum of `all` so far. */
  readonly peak: number;
}

const attempts = 200;
/** USER_HZ. */
const usPerTick = 10_000;

export function startNodeExporter(port: number): Promise<Monitor> {
  return start(
    'prometheus-node-exporter',
    [`--web.listen-address=127.0.0.1:${port}`],
    `http://127.0.0.1:${port}/metrics`,
  );
}

/** Runs in the foreground on loopback, with its state in the folder and without connections to other hosts. */
export function startNetdata(port: number, folder: string): Promise<Monitor> {
  const [cache, lib, log] = ['cache', 'lib', 'netdata-log'].map((name) => {
    mkdirSync(join(folder, name));
    return join(folder, name);
  });
  const config = join(folder, 'netdata.conf');
  writeFileSync(
    config,
    `[global]\n run as user = root\n[directories]\n cache = ${cache}\n lib = ${lib}\n log = ${log}\n[db]\n mode = ram\n retention = 3600\n[web]\n bind to = 127.0.0.1\n default port = ${port}\n[registry]\n enabled = no\n[cloud]\n enabled = no\n`,
  );
  return start('netdata', ['-D', '-c', config], `http://127.0.0.1:${port}/api/v1/allmetrics?format=prometheus`);
}

/** Scrapes nothing. It has the samples of a file in the OpenMetrics format. */
export function startPrometheus(port: number, folder: string, samples: string): Promise<Monitor> {
  const [data, config] = [join(folder, 'tsdb'), join(folder, 'prometheus.yaml')];
  must(spawnSync('promtool', ['tsdb', 'create-blocks-from', 'openmetrics', samples, data]), 'promtool');
  writeFileSync(config, '{}\n');
  const words = [`--config.file=${config}`, `--storage.tsdb.path=${data}`, `--web.listen-address=127.0.0.1:${port}`];
  return start('prometheus', words, `http://127.0.0.1:${port}/-/ready`);
}

async function start(program: string, words: readonly string[], url: string): Promise<Monitor> {
  const child = spawn(need(program), words, { stdio: 'ignore' });
  let problem: string | null = null;
  child.once('error', ({ message }) => {
    problem = message;
  });
  child.once('exit', (code, signal) => {
    problem = `ended with ${signal ?? `exit code ${code}`}`;
  });
  const failed = (otherwise: string): Error => new Error(`${program} ${problem ?? otherwise}`);
  const scrape = async (): Promise<string> => {
    const reply = await fetch(url).catch(() => null);
    const text = reply?.ok ? await reply.text().catch(() => null) : null;
    if (text !== null) return text;
    await sleep(0); // the end of the program may not have been noticed yet
    throw failed(`does not answer at ${url}`);
  };
  const read = <Result>(what: (child: ChildProcess) => Result): Result => {
    try {
      if (problem === null) return what(child);
    } catch {
      // Its files in /proc are gone.
    }
    throw failed('has ended');
  };
  const monitor: Monitor = {
    cpuUs: () => read(cpuUsOf),
    memory: () => read(memoryOf),
    scrape,
    metrics: async () => (await scrape()).match(/^[^#\n].*$/gm)?.length ?? 0,
    url,
    async stop() {
      if (problem !== null) return;
      const ended = new Promise((resolve) => child.once('exit', resolve));
      child.kill('SIGTERM');
      await Promise.race([ended, sleep(5_000)]);
      child.kill('SIGKILL');
    },
  };
  for (let attempt = 1; ; attempt++) {
    const answered = await scrape().then(
      () => true,
      () => false,
    );
    if (answered) return monitor;
    if (problem !== null || attempt === attempts) {
      await monitor.stop();
      throw failed(`does not answer at ${url}`);
    }
    await sleep(200);
  }
}

/** Processor time of a process: proc_pid_stat(5), fields 14 to 17, which include ended children. */
export function cpuUsOf(child: ChildProcess): number {
  const fields = statFields(child);
  return [11, 12, 13, 14].reduce((sum, at) => sum + Number(fields[at]), 0) * usPerTick;
}

/** proc_pid_status(5). */
export function memoryOf(child: ChildProcess): Memory {
  const status = readFileSync(`/proc/${child.pid}/status`, 'utf8');
  const field = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]) / 1024;
  return { all: field('VmRSS'), files: field('RssFile'), peak: field('VmHWM') };
}

/** How often a process has waited for the disk to read a page of its memory. */
export function majorFaultsOf(child: ChildProcess): number {
  return Number(statFields(child)[9]);
}

/** The fields of proc_pid_stat(5) after the name. */
function statFields(child: ChildProcess): readonly string[] {
  const stat = readFileSync(`/proc/${child.pid}/stat`, 'latin1');
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}
