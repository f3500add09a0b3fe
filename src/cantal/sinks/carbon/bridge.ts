import { setTimeout as sleep } from 'node:timers/promises';
import { workOn } from '../../../base/at-once.ts';
import { tryParse } from '../../../base/schema.ts';
import { allowSlowHandshakes } from '../../../base/slow-handshakes.ts';
import { pathOf } from '../../../http/endpoint.ts';
import { type BridgeNaming, bridgeLines } from './bridge-lines.ts';
import { outcomeSchema } from './messages.ts';
import { type Sender, startSender } from './sender.ts';

export interface BridgeOptions extends BridgeNaming {
  /** "HOST:PORT" of each agent. */
  readonly hosts: readonly string[];
  readonly carbon: { readonly host: string; readonly port: number };
  readonly intervalMs: number;
  /** Selects metrics by name; empty: all. */
  readonly pattern: string;
  /** Sends all samples since the last round instead of only the newest one. */
  readonly everySample: boolean;
  readonly token: string | null;
  readonly once: boolean;
  readonly log: (line: string) => void;
  /** Ends the bridge when it is aborted. */
  readonly stopped: AbortSignal;
}

/** Number of hosts queried at the same time. */
const maxAtOnce = 32;
/** The longest time for a host's answer; never longer than the interval. */
const longestAskMs = 5_000;
const maxReplyBytes = 256 * 1024 * 1024;
const graceMs = 5_000;

/**
 * Queries agents and sends their metrics to carbon until it is stopped. Returns the number of hosts that failed in the
 * last round. Logs when a host starts to fail and when it answers again. A failing host does not delay the others.
 */
export async function runBridge(options: BridgeOptions): Promise<number> {
  const { hosts, carbon, intervalMs, once, stopped } = options;
  const sender = startSender(carbon.host, carbon.port);
  const failing = new Set<string>();
  const newest = new Map<string, number>();
  try {
    for (;;) {
      const begun = performance.now();
      await round(options, sender, failing, newest);
      if (once || stopped.aborted) break;
      await sleep(Math.max(0, intervalMs - (performance.now() - begun)), undefined, { signal: stopped }).catch(
        () => {},
      );
      if (stopped.aborted) break;
    }
    return failing.size;
  } finally {
    await drained(sender);
    tellEnd(options, sender, hosts.length);
    await sender.stop(graceMs);
  }
}

async function round(
  options: BridgeOptions,
  sender: Sender,
  failing: Set<string>,
  newest: Map<string, number>,
): Promise<void> {
  await workOn(options.hosts, maxAtOnce, async (host) => {
    const problem = await scrape(host, options, sender, newest).catch((error: Error) => reasonOf(error));
    if (problem === null) {
      if (failing.delete(host)) options.log(`${host}: answers again`);
    } else if (!failing.has(host)) {
      failing.add(host);
      options.log(`${host}: ${problem}`);
    }
  });
}

/** Returns null, or an error message. */
async function scrape(
  host: string,
  options: BridgeOptions,
  sender: Sender,
  newest: Map<string, number>,
): Promise<string | null> {
  const { pattern, everySample, token, intervalMs, stopped } = options;
  // The first round requests only the newest values, because an hour of every series would be unexpectedly much.
  const path = pathOf('GET /v1/metrics.json', {
    query: { pattern, since: everySample ? newest.get(host) : undefined },
  });
  const timeout = AbortSignal.timeout(Math.min(longestAskMs, intervalMs));
  allowSlowHandshakes();
  const reply = await fetch(`http://${host}${path}`, {
    headers: token === null ? {} : { authorization: `Bearer ${token}` },
    signal: AbortSignal.any([timeout, stopped]),
  });
  if (Number(reply.headers.get('content-length') ?? 0) > maxReplyBytes) return 'its answer is too large; use --pattern';
  const body: unknown = await reply.json();
  const { timestamp, error } = tryParse(outcomeSchema, body) ?? {};
  if (reply.status !== 200) return `answers ${reply.status}: ${error}`;
  const lines = bridgeLines(body, options);
  if (typeof lines === 'string') return lines;
  if (timestamp !== undefined) newest.set(host, timestamp);
  sender.send(lines.map((line) => Buffer.from(line)));
  return null;
}

function reasonOf(error: Error): string {
  const { code } = (error.cause ?? error) as NodeJS.ErrnoException;
  if (error.name === 'TimeoutError') return 'did not answer in time';
  return code === undefined || typeof code !== 'string' ? error.message : `cannot be asked (${code})`;
}

/** Waits for the first connection, then until everything is sent or the time is over. */
async function drained(sender: Sender): Promise<void> {
  const end = performance.now() + graceMs;
  while (performance.now() < end) {
    const { receivers } = sender.status();
    if (receivers.length > 0 && receivers.every(({ queued }) => queued === 0)) return;
    await sleep(20);
  }
}

function tellEnd({ log }: BridgeOptions, sender: Sender, hosts: number): void {
  const { receivers, lookupError } = sender.status();
  if (lookupError !== null) log(`carbon: ${lookupError}`);
  for (const { address, sent, dropped, queued, lastError } of receivers) {
    const trouble = lastError === null ? '' : `; last error: ${lastError}`;
    log(`${hosts} hosts, carbon ${address}: ${sent} lines sent, ${dropped + queued} not sent${trouble}`);
  }
}
