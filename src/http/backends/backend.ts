/**
 * The interface to an HTTP and WebSocket server. Two libraries implement it: uws-backend.ts and node-backend.ts. Names
 * and rules of responses and sockets are those of uWebSockets.js, so that its objects are used directly. Text that may
 * contain non-ASCII characters is passed as bytes, because on Node 24 uWebSockets.js writes some strings as Latin-1.
 */
export interface HttpBackend {
  readonly name: 'uWebSockets.js' | 'node:http';
  open(): HttpApp;
}

export interface HttpApp {
  /** Answers all requests that do not open a WebSocket. The request can be read only until the handler returns. */
  any(handler: (response: Response, request: Request) => void): void;
  /** Answers requests that open a WebSocket at exactly this path. */
  ws<Data extends object>(path: string, behavior: SocketBehavior<Data>): void;
  /** Called with 1 for each new connection and -1 for each one that ends. `drop` closes the new connection. */
  onConnection(listener: (change: number, drop: () => void) => void): void;
  remoteAddress(response: Response): string;
  /** Port 0: any free port. Rejects with a ListenError. */
  listen(host: string, port: number): Promise<Listener>;
  /** The same with a listening socket, which then belongs to the backend. */
  listenOn(fd: number): Promise<Listener>;
  /** Closes all connections at once. */
  close(): void;
}

export interface Listener {
  readonly port: number;
  /** Accepts no new connections. Open ones continue. */
  close(): void;
}

export interface Request {
  /** Empty if the header is missing. */
  getHeader(lowerCaseName: string): string;
  getCaseSensitiveMethod(): string;
  /** The path without the query, still percent-encoded. */
  getUrl(): string;
  getQuery(): string | undefined;
}

/** Must not be used after its end, after `close`, or after `onAborted` was called. Writes must happen within `cork`. */
export interface Response {
  /** Called once if the connection ends before the response. Required for responses that are sent later. */
  onAborted(listener: () => void): unknown;
  /** Passes the body in pieces, each valid only during the call. A request without a body has one empty piece. */
  onData(listener: (piece: ArrayBuffer, isLast: boolean) => void): unknown;
  cork(write: () => void): unknown;
  /** "200 OK" */
  writeStatus(status: string): Response;
  writeHeader(name: string, value: string | Uint8Array): Response;
  end(body?: Uint8Array, closeConnection?: boolean): unknown;
  /** `length` is the value of Content-Length; if absent, the header is not sent. */
  endWithoutBody(length?: number, closeConnection?: boolean): unknown;
  /**
   * Sends as much of the next `piece` of a body of `totalLength` bytes as the client accepts. If `taken` is false, the
   * rest must be sent again from the offset that `onWritable` reports. `ended`: the whole body was sent.
   */
  tryEnd(piece: Uint8Array, totalLength: number): readonly [taken: boolean, ended: boolean];
  /** Bytes of the body accepted so far. */
  getWriteOffset(): number;
  onWritable(listener: (offset: number) => boolean): unknown;
  /** Closes the connection. */
  close(): unknown;
}

export interface SocketBehavior<Data extends object> {
  /** A longer message closes the connection. */
  readonly maxPayloadLength: number;
  /** If more bytes than this are waiting, further messages are dropped. */
  readonly maxBackpressure: number;
  /** Seconds after which a client that does not answer pings is disconnected. */
  readonly idleTimeout: number;
  /** Compresses messages if `send` requests it; default false. */
  readonly compress?: boolean;
  /** Must call `accept` or answer before it returns. An empty subprotocol means none. */
  upgrade(response: Response, request: Request, accept: (data: Data, subprotocol: string) => void): void;
  open(socket: ServerSocket<Data>): void;
  message(socket: ServerSocket<Data>, message: ArrayBuffer, isBinary: boolean): void;
  /** The client has accepted some of the waiting bytes. */
  drain?(socket: ServerSocket<Data>): void;
  /** Called once, also after we closed the socket. The socket must not be used afterwards. */
  close(socket: ServerSocket<Data>): void;
}

export interface ServerSocket<Data extends object> {
  getUserData(): Data;
  send(message: Uint8Array, isBinary: boolean, compress: boolean): unknown;
  /** Bytes that are waiting to be sent. */
  getBufferedAmount(): number;
  /** Closes the WebSocket with a code and a reason. */
  end(code: number, reason: string | Uint8Array): unknown;
  /** Closes the connection without a closing message. */
  close(): unknown;
}
