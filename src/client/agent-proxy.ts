// Passes HTTP requests and WebSockets on to an agent, without the credentials and the origin of the sender.
import type { ClientRequest, IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { type Duplex, pipeline } from 'node:stream';

/** Starts a request to the agent, and adds the credentials. */
export type Send = (options: {
  readonly method: string | undefined;
  readonly path: string | undefined;
  readonly headers: OutgoingHttpHeaders;
}) => ClientRequest;

/** Listeners for the events `request` and `upgrade` of a server. */
export interface AgentProxy {
  readonly pass: (asked: IncomingMessage, answer: ServerResponse) => void;
  readonly upgrade: (asked: IncomingMessage, client: Duplex) => void;
}

/** Without `transfer-encoding`, Node.js would send the chunks of a DELETE with no framing. */
const passedHeaders =
  /^(accept(-encoding)?|content-(type|length)|transfer-encoding|deadline|idempotency-key|(if-)?range|if-none-match|sec-websocket-.*)$/;

/** If the agent does not answer, the proxy calls `onError` and closes the sender's connection. */
export function agentProxy(send: Send, onError: (error: Error) => void): AgentProxy {
  const forward = ({ method, url: path, headers, socket }: IncomingMessage): ClientRequest => {
    const own = Object.entries(headers).filter(([name]) => passedHeaders.test(name));
    const sent = send({ method, path, headers: Object.fromEntries(own) });
    sent.on('error', (error) => {
      if (socket.destroyed) return;
      onError(error);
      socket.destroy();
    });
    socket.once('close', () => sent.destroy());
    return sent;
  };
  return {
    pass(asked, answer) {
      const sent = forward(asked).on('response', (reply) => {
        answer.writeHead(reply.statusCode ?? 502, reply.headers);
        pipeline(reply, answer, ignore);
      });
      asked.pipe(sent);
    },
    upgrade(asked, client) {
      forward(asked)
        .setHeader('connection', 'upgrade')
        .setHeader('upgrade', 'websocket')
        .on('response', (reply) => {
          client.write(headOf(reply));
          pipeline(reply, client, ignore);
        })
        .on('upgrade', (reply, agent, early) => {
          client.write(Buffer.concat([Buffer.from(headOf(reply)), early]));
          pipeline(agent, client, ignore);
          pipeline(client, agent, ignore);
        })
        .end();
    },
  };
}

function headOf({ statusCode, statusMessage, headers }: IncomingMessage): string {
  const { 'transfer-encoding': _decoded, ...rest } = headers;
  const lines = Object.entries(rest).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${statusCode} ${statusMessage}\r\n${lines.join('')}\r\n`;
}

/** The sender notices and reports a broken connection. */
function ignore(): void {}
