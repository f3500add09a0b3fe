import { maxLines } from '../../apps/model/logs.ts';
import { parseRequest } from './line.ts';
import { lastLines, nextLines } from './log-file.ts';
import type { OwnAnswer, OwnQuestion } from './messages.ts';

/** Reads the router's log of one app. */
export async function requestLines(
  path: string,
  { name, lines: max, since, after }: Omit<OwnQuestion, 'follow'>,
): Promise<Pick<OwnAnswer, 'lines' | 'places'>> {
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
