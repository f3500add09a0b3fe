import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { type Connection, connecting } from '../client/connection.ts';
import { holdSocket } from '../client/held-socket.ts';
import { usePlace } from '../navigation/place.ts';
import { type Answers, readDataset, type StreamMessage, take } from './answer.ts';
import { useMoment } from './moment.ts';
import { pastEveryMs, pastOf, pastRules, withoutPlots } from './past.ts';
import { usePoll } from './poll.ts';
import { rulesAt } from './rules.ts';

export interface Streamed {
  readonly connection: Connection;
  readonly answers: Answers;
  /** Time of the newest scan on the host's clock; 0 before the first one. */
  readonly timestamp: number;
  /** Why the rules cannot be answered. */
  readonly error: string | null;
}

export type Rules = Readonly<Record<string, unknown>>;

/** Single values are those of the selected time, if there is one. Plots cover the period of the URL. */
export function useStream(rules: Rules): Streamed {
  const past = pastOf(usePlace().params, Date.now());
  const streamed = usePresentStream(rulesAt(past === null ? rules : withoutPlots(rules), useMoment()));
  const { value, problem } = usePoll('POST /query', pastEveryMs, past && { body: { rules: pastRules(rules, past) } });
  const plots = useMemo(
    () => Object.entries(value?.values ?? {}).map(([id, each]) => [id, readDataset(each)]),
    [value],
  );
  const answers = useMemo(() => ({ ...streamed.answers, ...Object.fromEntries(plots) }), [streamed.answers, plots]);
  return past === null ? streamed : { ...streamed, answers, error: streamed.error ?? problem };
}

/** Subscribes to the rules over /v1/stream while mounted. Changed rules reuse the connection. */
export function usePresentStream(rules: Rules): Streamed {
  const [streamed, setStreamed] = useState<Streamed>(() => ({
    connection: connecting(Date.now()),
    answers: {},
    timestamp: 0,
    error: null,
  }));
  const text = JSON.stringify({ rules });
  const newest = useRef(text);
  newest.current = text;
  const open = useRef<WebSocket | null>(null);

  useEffect(() => {
    if (open.current?.readyState === WebSocket.OPEN) open.current.send(text);
  }, [text]);

  useEffect(
    () =>
      holdSocket<StreamMessage | { readonly error: unknown }>({
        path: '/v1/stream',
        parse: parseMessage,
        opened(socket) {
          open.current = socket;
          socket.send(newest.current);
        },
        told(connection, message) {
          setStreamed((held) => ({ ...changed(held, message), connection }));
        },
      }),
    [],
  );

  return streamed;
}

function parseMessage(data: unknown): StreamMessage | { readonly error: unknown } | null {
  const message: unknown = JSON.parse(String(data));
  return typeof message === 'object' && message !== null ? (message as StreamMessage) : null;
}

function changed(held: Streamed, message: StreamMessage | { readonly error: unknown } | null): Streamed {
  if (message === null) return held;
  return 'error' in message ? { ...held, answers: {}, error: String(message.error) } : taken(held, message);
}

/** A message that is not a delta replaces the stored results, which may belong to other rules. */
function taken(held: Streamed, message: StreamMessage): Streamed {
  const answers = take(message.after === null ? {} : held.answers, message);
  return { ...held, answers, timestamp: message.timestamp, error: null };
}
