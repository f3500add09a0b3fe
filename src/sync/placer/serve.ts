import { createServer, Socket } from 'node:net';
import { yieldToOthers } from '../../base/nice.ts';
import { Channel } from '../channel.ts';
import { placerMessages } from '../messages.ts';
import { maxLocalBytes, type Nothing, type PlacerProtocol, type PlacerSettings } from '../protocols.ts';
import { Placer } from './placer.ts';

/** A listening socket of systemd (sd_listen_fds(3)), or the connection to the agent that has started this process. */
const fd = 3;

/** Serves the agent, and ends the process when no connection is left. */
export function runPlacer(settings: PlacerSettings): void {
  process.umask(0o022);
  yieldToOthers();
  const placer = new Placer(settings, Date.now);
  let connections = 0;
  const serve = async (socket: Socket): Promise<void> => {
    connections += 1;
    const options = { messages: placerMessages, maxBytes: maxLocalBytes };
    await new Channel<Nothing, PlacerProtocol>(socket, placer.handlers, options).closed;
    if (connections === 1) placer.pause();
    await placer.makeSpares();
    await placer.catchUp();
    await placer.sweep();
    connections -= 1;
    if (connections === 0) process.exit(0);
  };
  if (process.env.LISTEN_PID === String(process.pid)) createServer(serve).listen({ fd }).maxConnections = 4;
  else void serve(new Socket({ fd }));
}
