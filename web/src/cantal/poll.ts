import { useEffect, useState } from 'preact/hooks';
import { asText, member } from '../client/json.ts';
import { agentPath } from '../navigation/shown-host.ts';
import { retryAfterMs } from './retry.ts';

export interface Polled<T> {
  /** The latest response. */
  readonly value: T | null;
  /** The previous response, for rates. */
  readonly before: T | null;
  readonly problem: string | null;
  /** The agent does not serve the path. */
  readonly missing: boolean;
  readonly latencyMs: number | null;
}

export const nothingPolled = { value: null, before: null, problem: null, missing: false, latencyMs: null } as const;

const requestTimeoutMs = 10_000;

/** Polls `everyMs` after each response. A `body` makes it a POST. A null `path` disables polling. */
export function usePoll<T>(path: string | null, everyMs: number, body?: unknown): Polled<T> {
  const [polled, setPolled] = useState<Polled<T>>(nothingPolled);
  const sent = body === undefined ? null : JSON.stringify(body);

  useEffect(() => {
    if (path === null) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let gone = false;
    let errors = 0;
    const poll = async () => {
      const start = performance.now();
      const answer = await ask<T>(path, sent);
      if (gone) return;
      const latencyMs = performance.now() - start;
      setPolled((held) =>
        answer.kind === 'value'
          ? { value: answer.value, before: held.value, problem: null, missing: false, latencyMs }
          : { ...held, problem: answer.problem, missing: answer.missing, latencyMs: null },
      );
      errors = answer.kind === 'error' ? errors + 1 : 0;
      timer = setTimeout(poll, answer.kind === 'value' ? everyMs : retryAfterMs(everyMs, errors));
    };
    void poll();
    return () => {
      gone = true;
      clearTimeout(timer);
    };
  }, [path, everyMs, sent]);

  return polled;
}

type Asked<T> =
  | { readonly kind: 'value'; readonly value: T }
  | { readonly kind: 'error' | 'unanswered'; readonly problem: string; readonly missing: boolean };

async function ask<T>(path: string, body: string | null): Promise<Asked<T>> {
  try {
    const signal = AbortSignal.timeout(requestTimeoutMs);
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const reply = await (body === null
      ? fetch(agentPath(path), { signal })
      : fetch(agentPath(path, 'POST'), { ...post, signal }));
    // The agent answers unknown paths with this HTML page.
    if (!isJson(reply)) return { kind: 'unanswered', problem: `this agent does not serve ${path}`, missing: true };
    const value: unknown = await reply.json();
    if (reply.ok) return { kind: 'value', value: value as T };
    const error = asText(member(value, 'error')) ?? '';
    return { kind: 'error', problem: `${path}: ${reply.status} ${error}`, missing: reply.status === 404 };
  } catch {
    return { kind: 'unanswered', problem: 'the agent is not reachable', missing: false };
  }
}

export function isJson(reply: Response): boolean {
  return (reply.headers.get('content-type') ?? '').includes('application/json');
}
