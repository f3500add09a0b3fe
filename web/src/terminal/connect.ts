import type { FromClient, ProgramRequest, ToClient } from '../../../src/agent/exec/messages.ts';
import { targetText } from '../../../src/http/endpoint.ts';
import { hangUp } from '../client/hang-up.ts';

export interface Asked extends ProgramRequest {
  readonly name: string;
  readonly host: string;
}

export interface ProgramEvents {
  output(bytes: Uint8Array<ArrayBuffer>, isError: boolean): void;
  ended(why: string, isSuccess: boolean): void;
}

export interface RemoteProgram {
  type(text: string): void;
  close(): void;
}

/** Runs a program in a container, like `stellwerk exec`. */
export function connect({ name, host, ...start }: Asked, events: ProgramEvents): RemoteProgram {
  const scheme = location.protocol === 'https:' ? 'wss' : 'ws';
  const path = targetText('GET /v1/exec/*name', { params: { name }, query: { host } });
  const socket = new WebSocket(`${scheme}://${location.host}${path}`);
  let isOver = false;
  const end = (why: string, isSuccess = false): void => {
    if (isOver) return;
    isOver = true;
    events.ended(why, isSuccess);
  };
  // The input line accepts text before the connection is open.
  const waiting: FromClient[] = [{ start }];
  const send = (message: FromClient): void => {
    if (socket.readyState === WebSocket.CONNECTING) waiting.push(message);
    else if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  };
  const take = (base64: string, isError: boolean): void => {
    const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
    events.output(bytes, isError);
    send({ taken: bytes.length });
  };
  socket.onopen = () => waiting.splice(0).forEach(send);
  socket.onmessage = ({ data }) => {
    const message = JSON.parse(String(data)) as ToClient;
    if ('stdout' in message) take(message.stdout, false);
    else if ('stderr' in message) take(message.stderr, true);
    else if ('exit' in message) {
      const { code, signal } = message.exit;
      end(signal === null ? `ended with exit code ${code}` : `ended by signal ${signal}`, code === 0);
    } else if ('failed' in message) end(message.failed);
  };
  socket.onclose = ({ reason }) => end(reason || 'the connection was refused or lost');
  return {
    type: (text) => send({ stdin: btoa(String.fromCharCode(...new TextEncoder().encode(text))) }),
    close() {
      isOver = true;
      hangUp(socket);
    },
  };
}
