import { useEffect, useState } from 'preact/hooks';
import { unreachable } from '../../client/request.ts';
import { type IndexRead, readIndex } from './deployments.ts';
import { fetchPiece, listFiles } from './log-files.ts';

export interface IndexOfLogs {
  /** Null until loaded. */
  readonly read: IndexRead | null;
  /** There is more than is shown. */
  readonly isPart: boolean;
  readonly problem: string | null;
}

/** Only this much is read from the end of the index. */
export const indexBytes = 1024 * 1024;
const everyMs = 5_000;

interface Held {
  readonly first: number;
  readonly end: number;
  readonly text: string;
}

/** Loads the last MiB of the index, across daily files. Polls for new entries every 5 s. */
export function useIndex(): IndexOfLogs {
  const [index, setIndex] = useState<IndexOfLogs>({ read: null, isPart: false, problem: null });
  useEffect(() => {
    let gone = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const held = new Map<string, Held>();
    const look = async (): Promise<void> => {
      const answer = await load(held).catch(() => unreachable);
      if (gone) return;
      if (typeof answer === 'string') setIndex((before) => ({ ...before, problem: answer }));
      else setIndex({ ...answer, problem: null });
      timer = setTimeout(look, everyMs);
    };
    void look();
    return () => {
      gone = true;
      clearTimeout(timer);
    };
  }, []);
  return index;
}

/** Returns a string on error. */
async function load(held: Map<string, Held>): Promise<Omit<IndexOfLogs, 'problem'> | string> {
  const files = await listFiles('index');
  if (typeof files === 'string') return files;
  const parts: IndexRead[] = [];
  let left = indexBytes;
  let isPart = false;
  for (const { name, bytes } of files) {
    if (left <= 0) {
      isPart = true;
      break;
    }
    if (bytes === 0) continue;
    const first = Math.max(0, bytes - left);
    const known = held.get(name);
    if (known === undefined || known.end > bytes) {
      const fetched = await fetchPiece('index', name, { first, last: bytes - 1 });
      if (fetched.kind === 'problem') return fetched.problem;
      held.set(name, { first, end: bytes, text: decode(fetched.piece.bytes) });
    } else if (known.end < bytes) {
      const fetched = await fetchPiece('index', name, { first: known.end, last: bytes - 1 });
      if (fetched.kind === 'problem') return fetched.problem;
      held.set(name, { ...known, end: bytes, text: known.text + decode(fetched.piece.bytes) });
    }
    const part = held.get(name);
    if (part === undefined) continue;
    left -= part.end - part.first;
    isPart ||= part.first > 0;
    parts.unshift(readIndex(part.text, part.first > 0));
  }
  return {
    read: {
      entries: parts.flatMap(({ entries }) => entries),
      broken: parts.reduce((sum, { broken }) => sum + broken, 0),
    },
    isPart,
  };
}

function decode(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
