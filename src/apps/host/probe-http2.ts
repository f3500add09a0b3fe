// Requests of a check in HTTP/2 without TLS.
import { connect, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http2';
import type { Outcome } from './check-series.ts';

export interface Http2Request {
  readonly address: string;
  readonly port: number;
  readonly headers: OutgoingHttpHeaders;
  readonly timeoutMs: number;
}

/** `headers` includes the trailers if the request had a body. `problem` is an error code, or `timeout`. */
export type Http2Answer =
  { readonly headers: IncomingHttpHeaders; readonly body: Buffer } | { readonly problem: string };

const healthPath = '/grpc.health.v1.Health/Check';
/** The length prefix of an empty message, which asks about the whole server. */
const emptyMessage = Buffer.alloc(5);
/** Field 1 of the answer with the value NOT_SERVING. */
const notServing = Buffer.from([8, 2]);
const unavailable = '14';

export function askHttp2({ address, port, headers, timeoutMs }: Http2Request, message?: Buffer): Promise<Http2Answer> {
  return new Promise((resolve) => {
    const session = connect(`http://${address}:${port}`);
    const fail = (error: NodeJS.ErrnoException): void => resolve({ problem: error.code ?? error.message });
    const timer = setTimeout(() => {
      resolve({ problem: 'timeout' });
      session.destroy();
    }, timeoutMs).unref();
    session.on('error', fail).on('close', () => clearTimeout(timer));
    const answer = { headers: {}, body: Buffer.alloc(0) as Buffer };
    const stream = session.request(headers, { endStream: message === undefined });
    stream.on('response', (received) => {
      answer.headers = received;
      if (message === undefined) resolve(answer);
    });
    stream.on('trailers', (trailers) => Object.assign(answer.headers, trailers));
    stream.on('data', (part: Buffer) => {
      if (answer.body.length < 64) answer.body = Buffer.concat([answer.body, part]);
    });
    stream.on('error', fail).on('close', () => {
      resolve(':status' in answer.headers ? answer : { problem: 'ECONNRESET' });
      session.close();
    });
    if (message !== undefined) stream.end(message);
  });
}

export function isGrpc(headers: IncomingHttpHeaders): boolean {
  return headers['content-type']?.startsWith('application/grpc') === true || 'grpc-status' in headers;
}

/** Calls the health service of gRPC. A server without that service passes. */
export async function grpcOutcome(request: Http2Request): Promise<Outcome | 'no-grpc' | 'no-http2'> {
  const call = { ':method': 'POST', ':path': healthPath, 'content-type': 'application/grpc', te: 'trailers' };
  const answer = await askHttp2({ ...request, headers: { ...request.headers, ...call } }, emptyMessage);
  if ('problem' in answer) return 'no-http2';
  if (!isGrpc(answer.headers)) return 'no-grpc';
  const isDown = answer.body.subarray(emptyMessage.length).equals(notServing);
  if (!isDown && answer.headers['grpc-status'] !== unavailable) return { kind: 'passed' };
  return { kind: 'failed', problem: `the health service of gRPC answers ${isDown ? 'NOT_SERVING' : 'UNAVAILABLE'}` };
}
