import type { FromClient, ToClient } from '../../../src/agent/exec/messages.ts';
import { hangUp } from '../client/hang-up.ts';

export interface Asked {
  readonly name: string;
  readonly host: string;
  readonly argv: readonly string[];
}

export interface TerminalEvents {
  output(text: string): void;
  ended(why: string): void;
}

export interface RemoteTerminal {
  type(text: string): void;
  close(): void;
}

/** The page has only an input line and plain text, so request no colours or cursor movement. */
const terminal = { columns: 100, rows: 30, type: 'dumb' };

export function connect({ name, host, argv }: Asked, events: TerminalEvents): RemoteTerminal {
  const scheme = location.protocol === 'https:' ? 'wss' : 'ws';
  const query = new URLSearchParams({ host });
  const socket = new WebSocket(`${scheme}://${location.host}/v1/exec/${name}?${query}`);
  const decoder = new TextDecoder();
  let isOver = false;
  const end = (why: string): void => {
    if (isOver) return;
    isOver = true;
    events.ended(why);
  };
  // The input line accepts text before the connection is open.
  const waiting: FromClient[] = [{ start: { argv, terminal } }];
  const send = (message: FromClient): void => {
    if (socket.readyState === WebSocket.CONNECTING) waiting.push(message);
    else if (socket.readyState === WebSocket.OPEN) socket.send(JSON.stringify(message));
  };
  socket.onopen = () => waiting.splice(0).forEach(send);
  socket.onmessage = ({ data }) => {
    const message = JSON.parse(String(data)) as ToClient;
    if ('stdout' in message) {
      const bytes = Uint8Array.from(atob(message.stdout), (letter) => letter.charCodeAt(0));
      events.output(decoder.decode(bytes, { stream: true }));
      send({ taken: bytes.length });
    } else if ('exit' in message) {
      const { code, signal } = message.exit;
      end(signal === null ? `ended with exit code ${code}` : `ended by signal ${signal}`);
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
