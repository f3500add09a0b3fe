import type { IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { WebSocket } from 'ws';
import type { LogAnswer, LogLine } from '../../../apps/model/logs.ts';
import { errorText } from '../../../base/error-text.ts';
import { tryParseJson } from '../../../base/json.ts';
import { tryParse } from '../../../base/schema.ts';
import { withStatus } from '../../../client/agent.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { AgentUnreachable } from '../../../client/exits.ts';
import type { Target } from '../../../http/endpoint.ts';
import { targetText } from '../../../http/endpoint.ts';
import { policyViolation } from '../../../http/route.ts';
import { logMessage, refusal } from './messages.ts';

export type LogQuery = NonNullable<Target<'GET /v1/logs/*name'>['query']>;

export interface FollowOptions {
  readonly cluster: Cluster;
  /** Null: the first connection. Otherwise, the time of the last line that was received. */
  readonly queryOf: (since: number | null) => LogQuery & { readonly name: string };
  readonly print: (answer: LogAnswer) => void;
  readonly warn: (text: string) => void;
}

/** An agent is unavailable for a few seconds during an upgrade. */
const againMs = 1_000;
/** The agent sends something every 3 s. */
const silentMs = 15_000;

/**
 * Follows the logs until the process ends. Connects again if the agent restarts. Rejects if the first connection fails or
 * the agent refuses the request.
 */
export async function followLogs({ cluster, queryOf, print, warn }: FollowOptions): Promise<never> {
  const printed = printedLines();
  let wasOpen = false;
  for (;;) {
    const since = printed.since();
    const link = await cluster.link().catch((error: unknown) => {
      if (error instanceof AgentUnreachable) return sleep(againMs, null);
      throw error;
    });
    if (link === null) continue;
    let isOpen = false;
    const reason = await receive(await link.socket(targetText('GET /v1/logs', { query: queryOf(since) })), (answer) => {
      // Duplicates of lines without a timestamp cannot be detected.
      const isRepeated = wasOpen && !isOpen;
      isOpen = true;
      const lines = answer.lines.filter((line) => (line.time === null ? !isRepeated : printed.isNew(line)));
      print({ ...answer, lines });
    });
    if (!isOpen && !wasOpen) throw new AgentUnreachable(`${link.target}: ${reason}`);
    if (isOpen) warn(`${link.target}: ${reason}; connecting again`);
    wasOpen = true;
    cluster.disconnect();
    // After a connection without lines, the next one repeats the same ones.
    if (isOpen) printed.again();
    await sleep(againMs);
  }
}

/** Resolves with the reason when the connection ends; rejects if the agent refuses the request. */
function receive(socket: WebSocket, take: (answer: LogAnswer) => void): Promise<string> {
  return new Promise((resolve, reject) => {
    const silence = setTimeout(() => socket.terminate(), silentMs);
    const end = (reason: string): void => {
      clearTimeout(silence);
      resolve(reason);
    };
    const refuse = (text: string): void => {
      reject(new Error(text));
      socket.terminate();
    };
    socket.on('message', (data) => {
      silence.refresh();
      const message = tryParse(logMessage, tryParseJson(String(data)));
      if (message === undefined) refuse('the agent has sent an invalid message');
      else if ('error' in message) refuse(message.error);
      else take(message);
    });
    socket.on('unexpected-response', (_, reply) => {
      const chunks: Buffer[] = [];
      reply.on('data', (chunk: Buffer) => chunks.push(chunk));
      reply.on('end', () => refuse(refusalOf(Buffer.concat(chunks).toString(), reply)));
    });
    socket.on('error', (error) => end(errorText(error)));
    socket.on('close', (code, reason) => {
      // The token has ended. Repeated logins with a removed key make sshd block everybody at this address.
      if (code === policyViolation) reject(new Error(String(reason)));
      end('the connection has ended');
    });
  });
}

function refusalOf(text: string, { statusCode: status = 0 }: IncomingMessage): string {
  const said = tryParse(refusal, tryParseJson(text));
  return said === undefined ? `HTTP ${status}` : withStatus(said.error, status);
}

interface Printed {
  readonly time: number;
  /** Number of lines with that timestamp. */
  readonly count: number;
}

/** Recognises lines that come twice because the connection was opened again. */
export function printedLines() {
  const latest = new Map<string, Printed>();
  let before = new Map<string, Printed>();
  return {
    since: (): number | null =>
      latest.size === 0 ? null : Math.max(...[...latest.values()].map(({ time }) => time)) - overlapMs,
    /** Call on reconnection, because the new stream begins with lines already printed. */
    again(): void {
      before = new Map(latest);
      latest.clear();
      for (const [key, { time }] of before) latest.set(key, { time, count: 0 });
    },
    /** Must be called once for each line. */
    isNew({ time, host, instance }: LogLine): boolean {
      if (time === null) return true;
      const key = `${host} ${instance}`;
      const known = before.get(key);
      if (known !== undefined && time < known.time) return false;
      const last = latest.get(key);
      const count = last?.time === time ? last.count + 1 : 1;
      latest.set(key, { time, count });
      return known === undefined || time > known.time || count > known.count;
    },
  };
}

/** Hosts send their lines independently, and their clocks may differ. */
const overlapMs = 10_000;
