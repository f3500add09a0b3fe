import { Agent } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ask } from './request.ts';

export interface LoadOptions {
  /** The servers get the requests in turn. */
  readonly ips: readonly string[];
  readonly url: string;
  /** Requests per second, for all servers together. */
  readonly rate: number;
  /** For each server. Further requests wait for a connection. Default: 256. */
  readonly connections?: number;
  /** The load ends after this time even without `stop`. Default: 30 minutes. */
  readonly longestMs?: number;
}

export interface Outcome {
  /** A POST has it in its query, so the sample logs `POST ID`. */
  readonly id: number;
  readonly method: 'GET' | 'POST';
  readonly ip: string;
  /** When it was sent, in milliseconds since the epoch. */
  readonly at: number;
  readonly ms: number;
  /** The status, or the error of the connection. */
  readonly result: number | string;
  /** Why the sample could not reach what it needs. */
  readonly cause?: string;
}

export interface LoadReport {
  readonly sent: number;
  /** Every result but 200. */
  readonly failures: readonly Outcome[];
  /** Requests that took more than half a second. */
  readonly delayed: readonly Outcome[];
  /** The number of successful answers by X-Version. */
  readonly versions: Readonly<Record<string, number>>;
}

export interface Load {
  /** Changes while the load runs. */
  readonly report: LoadReport;
  /** Waits for the outstanding answers. */
  stop(): Promise<LoadReport>;
}

const delayedMs = 500;

/**
 * Sends requests on persistent connections at a fixed rate, however slow the answers are. A third are POST requests.
 * No request is repeated.
 */
export function startLoad({ ips, url, rate, connections = 256, longestMs = 1_800_000 }: LoadOptions): Load {
  // Connections are used in turn, so that none reaches the idle timeout of the server.
  const agent = new Agent({ keepAlive: true, scheduling: 'fifo', maxSockets: connections, maxFreeSockets: 32 });
  const failures: Outcome[] = [];
  const delayed: Outcome[] = [];
  const versions: Record<string, number> = {};
  const report = { sent: 0, failures, delayed, versions };
  const pending = new Set<Promise<unknown>>();

  async function send(id: number): Promise<void> {
    const method = id % 3 === 0 ? 'POST' : 'GET';
    const ip = ips[Math.floor(id / 3) % ips.length]!;
    const at = Date.now();
    const answer = await (method === 'GET'
      ? ask(ip, url, { agent })
      : ask(ip, `${url}${url.includes('?') ? '&' : '?'}id=${id}`, { agent, method, body: 'order' })
    ).catch((error: NodeJS.ErrnoException) => error.code ?? error.message);
    const result = typeof answer === 'string' ? answer : answer.status;
    const cause = typeof answer === 'string' ? undefined : answer.headers['x-failure'];
    const outcome: Outcome = { id, method, ip, at, ms: Date.now() - at, result, ...(cause && { cause: `${cause}` }) };
    if (outcome.ms > delayedMs) delayed.push(outcome);
    if (typeof answer === 'string' || result !== 200) failures.push(outcome);
    else {
      const version = String(answer.headers['x-version'] ?? '');
      versions[version] = (versions[version] ?? 0) + 1;
    }
  }

  const startMs = performance.now();
  let isStopped = false;
  const timer = setInterval(
    async () => {
      // This process may have waited seconds for a processor. It first takes note of the idle connections that a reload of
      // nginx has closed meanwhile, which takes two turns of the event loop.
      for (let turn = 0; turn < 3; turn++) await nextTurn();
      if (isStopped) return;
      const elapsedMs = performance.now() - startMs;
      if (elapsedMs > longestMs) return clearInterval(timer);
      while (report.sent < (elapsedMs * rate) / 1000) {
        const request: Promise<unknown> = send(report.sent++).then(() => pending.delete(request));
        pending.add(request);
      }
    },
    Math.max(2, 1000 / rate),
  );

  return {
    report,
    async stop() {
      isStopped = true;
      clearInterval(timer);
      await Promise.all(pending);
      agent.destroy();
      return report;
    },
  };
}
