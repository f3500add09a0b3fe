import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { programOver } from '../../src/agent/exec/program.ts';
import { hostSession } from '../../src/agent/exec/session.ts';
import { type ExecOptions, execStreams } from '../../src/agent/exec/streams.ts';
import { maxLargeWindows, maxWindowBytes, windowBytes } from '../../src/agent/exec/window.ts';
import { encodeFrame } from '../../src/lithos/instance/exec-frames.ts';

it('the result of a program arrives although input was sent after its end', async () => {
  const path = `\0exec-${randomUUID()}`;
  const server = createServer().listen(path);
  onTestFinished(() => void server.close());
  const socket = connect(path);
  const [[knot]] = (await Promise.all([once(server, 'connection'), once(socket, 'connect')])) as [[Socket], unknown];
  knot.write(encodeFrame('f', 'no such program'));
  knot.destroy();
  const posted: string[] = [];
  await new Promise((close) => {
    const request = { name: 'shop/web.0', principal: 'anna', address: '' };
    const sink = { post: (text: string) => void posted.push(text), close };
    const session = hostSession({ exec: async () => socket } as never, request, sink);
    session.receive('{"stdin": ""}');
  });
  expect(posted).toEqual(['{"failed":"no such program"}']);
});

it('only a few sessions at a time have a large window', async () => {
  const request = { name: 'shop/web.0', principal: 'anna', address: '', isBulk: true };
  const open = (exec: () => Promise<unknown> = async () => new PassThrough()) =>
    new Promise<{ window?: number; leave(): void }>((resolve) => {
      const post = (text: string): void => resolve({ ...JSON.parse(text), leave: session.leave });
      const session = hostSession({ exec } as never, request, { post, close() {} });
      onTestFinished(session.leave);
    });
  await open(() => Promise.reject(new Error('no such container')));
  const sessions = await Promise.all(Array.from({ length: maxLargeWindows + 1 }, () => open()));
  expect(sessions.map(({ window }) => window)).toEqual([...Array(maxLargeWindows).fill(maxWindowBytes), windowBytes]);
  for (const index of [0, 0, maxLargeWindows]) sessions[index]?.leave();
  expect([(await open()).window, (await open()).window]).toEqual([maxWindowBytes, windowBytes]);
});

it.each(['', '{"stdout":"aG', 'null', '{"exit":1}', '{"other":1}'])(
  'the message %j of a host ends only the program',
  async (message) => {
    const close = vi.fn();
    const { ended } = programOver(
      ({ received }) => {
        queueMicrotask(() => received(message));
        return { send() {}, close };
      },
      ['ls'],
    );
    await expect(ended).rejects.toThrow('malformed');
    expect(close).toHaveBeenCalled();
  },
);

it.each(['{"name":"shop/we', 'null', '{"name":1}'])('the request %j of another agent is refused', (message) => {
  const { peerStream } = execStreams({ keys: [new Uint8Array(32)] } as unknown as ExecOptions);
  const sink = { backlog: () => 0, send: vi.fn(), close: vi.fn() };
  peerStream.open(sink).receive(Buffer.from(message));
  expect(`${sink.send.mock.lastCall}`).toMatch(/^\{"failed"/);
  expect(sink.close).toHaveBeenCalledWith('not started');
});
