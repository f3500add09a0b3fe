import { useEffect, useState } from 'preact/hooks';
import type { LogAnswer } from '../../../src/apps/model/logs.ts';
import { pathOf, type Target } from '../../../src/http/endpoint.ts';
import { ask, problemOf, unreachable } from '../client/request.ts';
import type { Period } from '../events/period-fields.tsx';
import { patternWithout } from './health-checks.ts';
import { type AskedLog, isCrowded, type LogState, sourceQuery } from './use-log.ts';

export interface AskedSearch extends AskedLog, Period {
  readonly text: string;
  readonly isRegex: boolean;
}

export interface Searched {
  /** Null, like `problem`, while the hosts search. */
  readonly answer: LogAnswer | null;
  readonly problem: string | null;
}

const endpoint = 'GET /v1/logs/*name';
const maxLines = 1_000;
/** Each search reads the logs of all hosts, so it waits for a pause in typing. */
const typingMs = 350;
const pending: Searched = { answer: null, problem: null };

/** Searches everything that the hosts keep. Null: the live lines are enough. */
export function useSearch(asked: AskedSearch, live: LogState): Searched | null {
  const target = isSearch(asked) || isCrowded(live) ? targetOf(asked) : null;
  const path = target && pathOf(endpoint, target);
  const [last, setLast] = useState({ path, searched: pending });
  useEffect(() => {
    if (target === null) return;
    const gone = new AbortController();
    const timer = setTimeout(async () => {
      const searched = await search(target, gone.signal);
      if (!gone.signal.aborted) setLast({ path, searched });
    }, typingMs);
    return () => {
      clearTimeout(timer);
      gone.abort();
    };
    // A new connection may not reach back to the end of the last result.
  }, [path, asked.until ?? live.startedAtMs]);
  return path === null ? null : last.path === path ? last.searched : pending;
}

export function isSearch({ text, since, until }: AskedSearch): boolean {
  return text !== '' || (since ?? until) !== null;
}

function targetOf(asked: AskedSearch): Target<typeof endpoint> {
  const { name, hidden, text, isRegex, since, until } = asked;
  return {
    params: { name },
    query: {
      lines: maxLines,
      grep: hidden === null ? text : patternWithout(hidden, text, isRegex),
      'ignore-case': true,
      ...sourceQuery(asked),
      since: since ?? undefined,
      until: until ?? undefined,
      fixed: !isRegex && hidden === null,
    },
  };
}

async function search(target: Target<typeof endpoint>, signal: AbortSignal): Promise<Searched> {
  const reply = await ask(endpoint, { ...target, signal });
  if (reply.ok) return { answer: reply.value, problem: null };
  return { answer: null, problem: reply.kind === 'refused' ? problemOf(reply) : unreachable };
}
