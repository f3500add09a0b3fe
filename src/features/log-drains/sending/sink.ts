import { checkedProtocol, type Target } from '../target.ts';
import { otlpSink } from './otlp.ts';
import type { Sink } from './step.ts';
import { syslogSink } from './syslog.ts';

export function sinkTo(target: Target, hostname: string): Sink {
  return checkedProtocol(target) === 'otlp' ? otlpSink(target, hostname) : syslogSink(target, hostname);
}

/** Returns why the receiver has not accepted the line. Null: it has. */
export async function sendTestLine(target: Target, hostname: string, by: string): Promise<string | null> {
  const source = { app: 'stellwerk', log: 'output', process: null, instance: null } as const;
  const entry = { source, timeMs: Date.now(), text: `${by} tests this log drain` };
  const outcome = await sinkTo(target, hostname)([entry], new AbortController().signal);
  return outcome.kind === 'taken' && outcome.refused === 0 ? null : (outcome.reason ?? 'it gave no reason');
}
