import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Request, Response } from './backend.ts';

const beyondAscii = /[^\0-\x7f]/;
const nothing = new Uint8Array();
/** Node reads the bytes of headers as Latin-1, but they are UTF-8. */
function fromWire(text: string): string {
  return beyondAscii.test(text) ? Buffer.from(text, 'latin1').toString('utf8') : text;
}

export function nodeRequest({ headers, method = '', url = '' }: IncomingMessage): Request {
  const queryAt = url.indexOf('?');
  return {
    getHeader(name) {
      const value = headers[name];
      return value === undefined ? '' : fromWire(typeof value === 'string' ? value : value.join(', '));
    },
    getCaseSensitiveMethod: () => method,
    getUrl: () => fromWire(queryAt < 0 ? url : url.slice(0, queryAt)),
    getQuery: () => (queryAt < 0 ? undefined : fromWire(url.slice(queryAt + 1))),
  };
}

/** A class, because it is created tens of thousands of times a second. */
export class NodeResponse implements Response {
  readonly #request: IncomingMessage;
  readonly #reply: ServerResponse;
  #status = '200 OK';
  readonly #headers: string[] = [];
  /** Bytes of the body that were passed to Node. */
  #given = 0;
  /** Whether all of them have been sent. */
  #flushed = true;
  #ended = false;
  #writable: ((offset: number) => boolean) | null = null;

  constructor(request: IncomingMessage, reply: ServerResponse) {
    this.#request = request;
    this.#reply = reply;
  }

  get remoteAddress(): string {
    return (this.#request.socket.remoteAddress ?? '').replace(/^::ffff:(?=[\d.]+$)/i, '');
  }

  onAborted(listener: () => void): void {
    this.#reply.once('close', () => {
      if (this.#ended) return;
      this.#ended = true;
      listener();
    });
  }

  onData(listener: (piece: ArrayBuffer, isLast: boolean) => void): void {
    const { headers } = this.#request;
    if (headers['content-length'] === undefined && headers['transfer-encoding'] === undefined) {
      queueMicrotask(() => listener(nothing.buffer, true));
      return;
    }
    this.#request.on('data', (piece: Buffer) => listener(exactBuffer(piece), false));
    this.#request.once('end', () => listener(nothing.buffer, true));
  }

  /** Node itself combines the writes of one turn. */
  cork(write: () => void): void {
    write();
  }

  writeStatus(status: string): this {
    this.#status = status;
    return this;
  }

  writeHeader(name: string, value: string | Uint8Array): this {
    this.#headers.push(name, typeof value === 'string' ? value : Buffer.from(value).toString('latin1'));
    return this;
  }

  end(body: Uint8Array = nothing, closeConnection = false): void {
    this.#ended = true;
    this.#writeHead(body.length, closeConnection);
    this.#reply.end(body);
  }

  endWithoutBody(length?: number, closeConnection = false): void {
    this.#ended = true;
    this.#writeHead(length, closeConnection);
    this.#reply.end();
  }

  tryEnd(piece: Uint8Array, totalLength: number): readonly [taken: boolean, ended: boolean] {
    if (!this.#reply.headersSent) this.#writeHead(totalLength, false);
    if (piece.length > 0) {
      this.#given += piece.length;
      this.#flushed = false;
      const flushed = (): void => {
        this.#flushed = true;
        if (!this.#ended) this.#writable?.(this.#given);
      };
      if (this.#given === totalLength) this.#reply.end(piece, flushed);
      else this.#reply.write(piece, flushed);
    }
    this.#ended = this.#flushed && this.#given === totalLength;
    return [this.#flushed, this.#ended];
  }

  getWriteOffset(): number {
    return this.#given;
  }

  onWritable(listener: (offset: number) => boolean): void {
    this.#writable = listener;
  }

  close(): void {
    this.#request.socket.destroy();
  }

  #writeHead(length: number | undefined, closeConnection: boolean): void {
    const code = Number(this.#status.slice(0, 3));
    const hasLength = length !== undefined && code !== 204 && code !== 304;
    if (hasLength) this.#headers.push('content-length', String(length));
    if (closeConnection) this.#headers.push('connection', 'close');
    this.#reply.writeHead(code, this.#status.slice(4), this.#headers);
  }
}

export function exactBuffer(bytes: Buffer): ArrayBuffer {
  return new Uint8Array(bytes).buffer;
}
