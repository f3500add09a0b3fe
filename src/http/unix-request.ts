// Requests to the daemons of this host, through their unix sockets.
import { Agent, type ClientRequest, type IncomingMessage, type RequestOptions, request } from 'node:http';

export interface UnixRequest extends Omit<RequestOptions, 'agent'> {
  readonly socketPath: string;
  /** For frequent requests that may be repeated. A new connection costs as much as such a request. */
  readonly isRoutine?: boolean;
}

let kept: Agent | undefined;

/** `send` writes and ends the request. Resolves when the reply begins. After an upgrade, its `socket` is the stream. */
export function unixRequest(options: UnixRequest, send: (asked: ClientRequest) => void): Promise<IncomingMessage> {
  // An idle connection does not keep the process alive.
  kept ??= new Agent({ keepAlive: true, maxFreeSockets: 2 });
  return new Promise((resolve, reject) => {
    const asked = request({ ...options, agent: options.isRoutine === true && kept }, resolve);
    asked.on('upgrade', (reply, socket, head) => {
      socket.setTimeout(0);
      if (head.length > 0) socket.unshift(head);
      resolve(reply);
    });
    let reply: IncomingMessage | undefined;
    asked.on('response', (begun) => {
      reply = begun;
    });
    asked.on('error', (error: NodeJS.ErrnoException) => {
      // The server has closed a kept connection, as a restart does.
      const wasClosed = asked.reusedSocket && (error.code === 'ECONNRESET' || error.code === 'EPIPE');
      if (reply === undefined) wasClosed ? resolve(unixRequest(options, send)) : reject(error);
      else if (!reply.complete) reply.destroy(error);
    });
    send(asked);
  });
}
