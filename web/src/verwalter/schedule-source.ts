import { useEffect, useState } from 'preact/hooks';
import { ask, problemOf } from '../client/request.ts';
import { scheduleRequest } from './schedule-url.ts';

/** A schedule that was asked for by name. */
export type Held =
  | { readonly kind: 'none' }
  | { readonly kind: 'loading' }
  | { readonly kind: 'problem'; readonly problem: string }
  | { readonly kind: 'schedule'; readonly hash: string; readonly timestampMs: number | null; readonly data: unknown };

const timeoutMs = 30_000;

export function useSchedule(name: string): Held {
  const [held, setHeld] = useState<Held>({ kind: 'none' });
  useEffect(() => {
    let gone = false;
    if (name === '') return setHeld({ kind: 'none' });
    setHeld({ kind: 'loading' });
    void load(name).then((next) => {
      if (!gone) setHeld(next);
    });
    return () => {
      gone = true;
    };
  }, [name]);
  return held;
}

async function load(name: string): Promise<Held> {
  const { endpoint, target } = scheduleRequest(name);
  const reply = await ask(endpoint, { ...target, timeoutMs });
  if (!reply.ok) return { kind: 'problem', problem: `${name}: ${problemOf(reply)}` };
  const { value } = reply;
  // Only a request with `since` gets a patch instead of the data.
  return {
    kind: 'schedule',
    hash: value.hash,
    timestampMs: value.timestamp,
    data: 'data' in value ? value.data : null,
  };
}
