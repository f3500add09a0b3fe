// Nearly all checks confirm that a healthy instance still answers. node:http would spend more on each than the instance.
import { isIPv4 } from 'node:net';
import type { ExchangeRequest, ExchangeResult } from '../../native/exchanges.ts';
import type { Outcome } from './check-series.ts';
import {
  type Answer,
  answerOf,
  ask,
  failureOf,
  headersOf,
  lateText,
  type Probe,
  probe,
  usualTimeoutMs,
} from './probe.ts';

/** A busy host can make any server look as if it kept its connections open. */
const unsuitedMs = 60_000;

/** Returns a function like `probe`. It uses `exchange` for instances whose last check has passed quickly. */
export function routineProbe(
  exchange: (request: ExchangeRequest) => Promise<ExchangeResult>,
): (target: Probe, isRoutine: boolean) => Promise<Outcome> {
  /** As `ADDRESS:PORT`. These servers need a complete client. */
  const unsuited = new Set<string>();

  async function askCheaply(target: Probe): Promise<Answer> {
    const { address, port, check, timeoutMs = usualTimeoutMs } = target;
    const isHttp = check.startsWith('/');
    const text = isHttp ? requestText(target) : '';
    if (text === null || !isIPv4(address) || unsuited.has(`${address}:${port}`)) return ask(target);
    const { error, head, ms, lingers } = await exchange({ address, port, text, timeoutMs });
    if (error !== null)
      return error === 'ETIMEDOUT' ? { problem: lateText(timeoutMs, isHttp) } : failureOf(error, isHttp);
    if (!isHttp) return { status: 0, ms };
    const status = head.endsWith('\r\n\r\n') ? /^HTTP\/1\.[01] (\d{3})[ \r]/.exec(head)?.[1] : undefined;
    if (status === undefined || lingers) {
      setTimeout(() => unsuited.delete(`${address}:${port}`), unsuitedMs).unref();
      unsuited.add(`${address}:${port}`);
    }
    if (status === undefined) return ask(target);
    return { ...answerOf(Number(status), /\nlocation:[ \t]*(.*?)[ \t]*\r/i.exec(head)?.[1]), ms };
  }

  return (target, isRoutine) => probe(target, isRoutine ? askCheaply : ask);
}

/** Null: it needs HTTP/2 or an encoding. */
function requestText(target: Probe): string | null {
  const headers = headersOf(target);
  if (target.http2 || !/^[!-~]+$/.test(`${target.check}${headers.host}`)) return null;
  let text = `GET ${target.check} HTTP/1.1\r\n`;
  for (const name in headers) text += `${name}: ${headers[name]}\r\n`;
  return `${text}Connection: close\r\n\r\n`;
}
