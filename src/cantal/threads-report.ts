import { readdirSync, readFileSync } from 'node:fs';

/** 100: one core, since the previous report. */
export interface ThreadUsage {
  readonly cpu_usage: number;
  readonly user_cpu: number;
  readonly system_cpu: number;
}

/**
 * Usage by thread name. `main` is the event loop, `scan` the scanner's thread, and `storage` the copying of the
 * history. A thread of Node's pool does that copying, so it is also included in that thread's time. Threads with equal
 * names are summed. Node's threads keep their names.
 */
export type ThreadsReport = Readonly<Record<string, ThreadUsage>>;

/** Processor time so far in ms. `key` identifies the thread, `name` is its displayed name. */
export interface ThreadTime {
  readonly key: string;
  readonly name: string;
  readonly userMs: number;
  readonly systemMs: number;
}

export interface ThreadReading {
  /** Milliseconds on a monotonic clock. */
  readonly at: number;
  readonly threads: readonly ThreadTime[];
}

const shortestMs = 100;
/** USER_HZ, see usage.ts. */
const msPerTick = 10;

/**
 * Each call measures the time since the previous one. `storage`: total processor time for copying the history, in µs.
 */
export function threadsReporter(
  storage: () => { readonly user: number; readonly system: number },
  read: () => ThreadReading = () => readThreads(storage()),
): () => ThreadsReport {
  let last = read();
  let report: ThreadsReport = {};
  return () => {
    const now = read();
    if (now.at - last.at >= shortestMs) {
      report = threadsReport(last, now);
      last = now;
    }
    return report;
  };
}

export function threadsReport(before: ThreadReading, now: ThreadReading): ThreadsReport {
  const old = new Map(before.threads.map((thread) => [thread.key, thread]));
  const percent = (ms: number): number => (100 * Math.max(0, ms)) / (now.at - before.at);
  const report: Record<string, ThreadUsage> = {};
  for (const { key, name, userMs, systemMs } of now.threads) {
    const user = percent(userMs - (old.get(key)?.userMs ?? 0));
    const system = percent(systemMs - (old.get(key)?.systemMs ?? 0));
    const sum = report[name] ?? { cpu_usage: 0, user_cpu: 0, system_cpu: 0 };
    report[name] = {
      cpu_usage: sum.cpu_usage + user + system,
      user_cpu: sum.user_cpu + user,
      system_cpu: sum.system_cpu + system,
    };
  }
  return report;
}

/** proc_pid_task(5). */
function readThreads(storage: { readonly user: number; readonly system: number }): ThreadReading {
  const threads = readdirSync('/proc/self/task').flatMap((id): ThreadTime[] => {
    try {
      const stat = readFileSync(`/proc/self/task/${id}/stat`, 'latin1');
      const name = stat.slice(stat.indexOf('(') + 1, stat.lastIndexOf(')'));
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      // A thread of the pool temporarily has the name of its task, which is reported separately below.
      const shown = id === String(process.pid) ? 'main' : name === 'storage' ? 'node' : name;
      return [
        { key: id, name: shown, userMs: Number(fields[11]) * msPerTick, systemMs: Number(fields[12]) * msPerTick },
      ];
    } catch {
      return []; // the thread has ended
    }
  });
  const own = { key: 'storage', name: 'storage', userMs: storage.user / 1000, systemMs: storage.system / 1000 };
  return { at: performance.now(), threads: [...threads, own] };
}
