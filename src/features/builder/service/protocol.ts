// What agent and service say on the socket. The agent sends a request, and then the input of the program. It ends its side
// to stop the task. Each line of the service begins with a mark.

import type { Readable } from 'node:stream';
import { tryParseJson } from '../../../base/json.ts';
import { tryParse } from '../../../base/schema.ts';
import { type ServiceRequest, serviceRequestSchema } from './messages.ts';

export const marks = {
  output: 'o',
  error: 'e',
  /** The program has room for another line. The service always reads on, because it must notice the end. */
  room: 'r',
  /** A TaskEnd follows. */
  end: 'x',
} as const;

/** Root acts on the result, and does not trust the agent. */
export function parseRequest(line: string): ServiceRequest {
  const request = tryParse(serviceRequestSchema, tryParseJson(line));
  if (request === undefined) throw new Error('the request of the agent is invalid');
  return request;
}

export interface LineReader {
  /** Without its line feed. */
  line(bytes: Buffer): void;
  /** No line follows. */
  tooLong(): void;
}

/** An incomplete last line is passed on too. */
export function readLines(stream: Readable, maxBytes: number, reader: LineReader): void {
  let parts: Buffer[] = [];
  let bytes = 0;
  const flush = (): void => {
    const line = Buffer.concat(parts);
    [parts, bytes] = [[], 0];
    reader.line(line);
  };
  stream.on('data', (chunk: Buffer) => {
    for (let start = 0; start < chunk.length && bytes <= maxBytes;) {
      const feed = chunk.indexOf(0x0a, start);
      const end = feed < 0 ? chunk.length : feed;
      parts.push(chunk.subarray(start, end));
      bytes += end - start;
      start = end + 1;
      if (bytes > maxBytes) reader.tooLong();
      else if (feed >= 0) flush();
    }
  });
  stream.on('end', () => {
    if (bytes > 0 && bytes <= maxBytes) flush();
  });
}
