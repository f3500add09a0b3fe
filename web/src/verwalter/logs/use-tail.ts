import { useEffect, useRef, useState } from 'preact/hooks';
import type { LogPath } from './log-address.ts';
import { fetchPiece, type LogFile, listFiles } from './log-files.ts';
import { endOf, join, type Piece, pieceBytes, type Span, spanAfter, spanBefore, type Tail } from './tail.ts';

export interface TailState {
  readonly tail: Tail | null;
  /** Files of the log, newest first; null: not known yet. */
  readonly files: readonly LogFile[] | null;
  readonly problem: string | null;
  readonly before: () => void;
  readonly after: () => void;
  readonly toEnd: () => void;
}

interface Asked {
  readonly log: LogPath;
  /** Null: none is chosen yet. */
  readonly file: string | null;
  readonly from: number | 'end';
  readonly follows: boolean;
}

const followMs = 500;
const listEveryMs = 5_000;
/** Catching up from further behind would take too long. */
const farBehind = 16 * pieceBytes;

/** Loads part of a file, starting at an offset. */
export function useTail({ log, file, from, follows }: Asked): TailState {
  const [tail, setTail] = useState<Tail | null>(null);
  const [files, setFiles] = useState<readonly LogFile[] | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  const held = useRef<Tail | null>(null);
  const running = useRef(false);
  /** Incremented when the file changes, so that stale responses are ignored. */
  const generation = useRef(0);
  const hold = (next: Tail | null): void => {
    held.current = next;
    setTail(next);
  };

  /** One request at a time, because each response extends the data that was loaded when it was requested. */
  const load = async (span: Span, fresh: boolean, skip = 0): Promise<void> => {
    if (file === null || running.current) return;
    running.current = true;
    const asked = generation.current;
    const fetched = await fetchPiece(log, file, span);
    if (asked !== generation.current) return;
    running.current = false;
    if (fetched.kind === 'problem') return setProblem(fetched.problem);
    setProblem(null);
    const { piece } = fetched;
    const { current } = held;
    if (fresh || current === null) return hold(without(piece, span.first, skip));
    const joined = join(current, piece);
    if (joined.kind === 'tail') hold(joined.tail);
    // Another program has truncated its file.
    else hold({ first: 0, bytes: new Uint8Array(), size: 0 });
  };
  const toEnd = async (): Promise<void> => {
    if (file === null) return;
    const listed = await listFiles(log);
    const found = typeof listed === 'string' ? undefined : listed.find(({ name }) => name === file);
    const bytes = found?.bytes ?? held.current?.size ?? 0;
    await load({ first: Math.max(0, bytes - pieceBytes), last: bytes + pieceBytes }, true);
  };

  useEffect(() => {
    hold(null);
    generation.current += 1;
    running.current = false;
    if (from === 'end') return void toEnd();
    // Start one byte early, because the offset is the end of the file if nothing was appended since.
    const first = Math.max(0, from - 1);
    void load({ first, last: from + pieceBytes - 1 }, true, from - first);
  }, [log, file, from]);

  useEffect(() => {
    let gone = false;
    const look = async (): Promise<void> => {
      const answer = await listFiles(log);
      if (gone) return;
      if (typeof answer === 'string') setProblem(answer);
      else setFiles(answer);
    };
    void look();
    const timer = setInterval(look, listEveryMs);
    return () => {
      gone = true;
      clearInterval(timer);
    };
  }, [log]);

  useEffect(() => {
    if (!follows) return;
    const timer = setInterval(() => {
      const { current } = held;
      if (current === null) return;
      if (current.size - endOf(current) > farBehind) void toEnd();
      else void load(spanAfter(current, farBehind), false);
    }, followMs);
    return () => clearInterval(timer);
  }, [log, file, follows]);

  return {
    tail,
    files,
    problem,
    before() {
      const span = held.current === null ? null : spanBefore(held.current);
      if (span !== null) void load(span, false);
    },
    after() {
      if (held.current !== null) void load(spanAfter(held.current), false);
    },
    toEnd: () => void toEnd(),
  };
}

/** Drops the bytes that were requested only to keep the range non-empty. */
function without(piece: Piece, asked: number, skip: number): Tail {
  if (piece.first !== asked || piece.bytes.length < skip) return piece;
  return { ...piece, first: piece.first + skip, bytes: piece.bytes.subarray(skip) };
}
