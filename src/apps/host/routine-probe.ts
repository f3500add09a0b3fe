// Nearly all checks confirm that a healthy instance still answers. node:http would spend more on each than the instance.
import { isIPv4 } from 'node:net';
import type { ExchangeRequest, ExchangeResult } from '../../native/exchanges.ts';
import { readHead } from './answer-head.ts';
import type { Outcome } from './check-series.ts';
import { type Answer, ask, failureOf, lateAnswer, type Probe, plainRequest, probe, usualTimeoutMs } from './probe.ts';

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
    const text = isHttp ? plainRequest(target) : '';
    if (text === null || !isIPv4(address) || unsuited.has(`${address}:${port}`)) return ask(target);
    const { error, head, ms, lingers } = await exchange({ address, port, text, timeoutMs });
    if (error !== null) return error === 'ETIMEDOUT' ? lateAnswer(timeoutMs, isHttp) : failureOf(error, isHttp);
    if (!isHttp) return { status: 0, ms };
    const answer = readHead(head);
    const isUsable = answer !== null && 'status' in answer;
    if (!isUsable || lingers) {
      setTimeout(() => unsuited.delete(`${address}:${port}`), unsuitedMs).unref();
      unsuited.add(`${address}:${port}`);
    }
    return isUsable ? { ...answer, ms } : ask(target);
  }

  return (target, isRoutine) => probe(target, isRoutine ? askCheaply : ask);
}
