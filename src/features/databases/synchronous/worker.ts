// The thread that connects the receivers of a host and provides their files. Commits wait for each new segment, so it
// must not wait for the agent's other work. Each stream has a native thread of its own.
import { parentPort } from 'node:worker_threads';
import { LogFolder } from './log-folder.ts';
import { LogStream } from './log-stream.ts';
import type { ThreadReply, ThreadRequest } from './log-thread.ts';

const streams = new Map<number, LogStream>();
const reply = (message: ThreadReply): void => parentPort?.postMessage(message);

parentPort?.on('message', async (request: ThreadRequest) => {
  const { id } = request;
  const known = streams.get(id);
  if (request.kind === 'stop') {
    streams.delete(id);
    await known?.stop();
    return reply({ id, news: null });
  }
  const stream = known ?? new LogStream(new LogFolder(request.folder), request.epoch, (news) => reply({ id, news }));
  streams.set(id, stream);
  stream.steer(request.steering);
  if (known === undefined) await stream.run();
});
