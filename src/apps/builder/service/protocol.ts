// What agent and service say on the socket. The agent sends a request, and then the input of the program. It ends its side
// to stop the task. Each line of the service begins with a mark.
import type { Readable } from 'node:stream';
import { type Check, fields, list, nullable, oneOf, text, whole } from '../../../base/checks.ts';
import { appNamePattern } from '../../model/names.ts';
import type { TaskOrder } from '../task.ts';

export type ServiceRequest =
  | { readonly kind: 'task'; readonly order: TaskOrder }
  /** Deletes the caches of an app. */
  | { readonly kind: 'forget'; readonly app: string }
  /** Deletes the caches that are too old, or whose space the host needs. */
  | { readonly kind: 'trim' };

export const marks = {
  output: 'o',
  error: 'e',
  /** The program has room for another line. The service always reads on, because it must notice the end. */
  room: 'r',
  /** A TaskEnd follows. */
  end: 'x',
} as const;

const app = text(appNamePattern);
const addresses = list(text(/^[\w.:/%[\]-]{1,255}$/));
const order = fields({
  program: oneOf('deploy', 'git'),
  app,
  limits: fields({ memoryBytes: nullable(whole(1)), diskBytes: nullable(whole(1)), timeMs: whole(1) }),
  network: nullable(fields({ hosts: addresses, reaches: addresses })),
  api: nullable(fields({ addr: text(/^\S{1,255}$/), secret: text(/^\S{1,8192}$/) })),
});
const requests: readonly Check[] = [
  fields({ kind: oneOf('task'), order }),
  fields({ kind: oneOf('forget'), app }),
  fields({ kind: oneOf('trim') }),
];

/** Root acts on the result, and does not trust the agent. */
export function parseRequest(line: string): ServiceRequest {
  const request: unknown = JSON.parse(line);
  if (!requests.some((check) => check(request))) throw new Error('the request of the agent is invalid');
  return request as ServiceRequest;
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
