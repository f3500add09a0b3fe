/** A connection that accepts text as fast as the client reads. */
export interface Sink {
  /** Bytes that are sent but not accepted by the kernel yet. */
  backlog(): number;
  send(text: string): void;
  close(reason: string): void;
}

export interface NewestOnly {
  /** `text` is called when the sink can accept it; null: nothing to send. */
  offer(text: () => string | null): void;
  /** Must be called when the sink's backlog has shrunk. */
  drained(): void;
}

/**
 * Limits the memory for slow readers. While a message is being sent, only the newest one waits, and those in between
 * are dropped. A reader with more than `limitBytes` unread is disconnected.
 */
export function newestOnly(sink: Sink, limitBytes: number): NewestOnly {
  let waiting: (() => string | null) | null = null;

  const send = (ask: () => string | null): void => {
    const text = ask();
    if (text === null) return;
    sink.send(text);
    if (sink.backlog() > limitBytes) sink.close('you read too slowly');
  };

  return {
    offer(text) {
      if (sink.backlog() > 0) waiting = text;
      else send(text);
    },
    drained() {
      if (waiting === null || sink.backlog() > 0) return;
      const text = waiting;
      waiting = null;
      send(text);
    },
  };
}
