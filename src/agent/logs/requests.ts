import { type LogLine, maxLines } from '../../apps/model/logs.ts';
import { parseRequest } from './line.ts';
import { type LogPlace, lastLines, nextLines } from './log-file.ts';
import type { LogName } from './name.ts';

type Places = Readonly<Record<string, LogPlace>>;

interface RequestQuestion {
  readonly name: LogName;
  readonly lines: number;
  readonly since: number | null;
  readonly after: Places | null;
}

type RequestLine = Omit<LogLine, 'host'>;

/** Reads the router's log of one app. */
export async function requestLines(
  path: string,
  { name, lines: max, since, after }: RequestQuestion,
): Promise<{ readonly lines: readonly RequestLine[]; readonly places: Places }> {
  const isTooOld = (line: string): boolean => since !== null && Number.parseFloat(line) * 1000 < since;
  const read =
    after === null
      ? await lastLines(path, { lines: name.process === null ? max : maxLines, isTooOld, unfinished: false })
      : await nextLines(path, after.requests ?? null);
  const lines = read.lines
    .flatMap((line) => parseRequest(name, line) ?? [])
    // Each worker of nginx has its own buffer.
    .sort((a, b) => a.time - b.time);
  return {
    lines: after === null ? lines.slice(Math.max(0, lines.length - max)) : lines,
    places: read.place === null ? {} : { requests: read.place },
  };
}
