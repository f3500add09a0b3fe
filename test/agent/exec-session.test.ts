import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { hostSession } from '../../src/agent/exec/session.ts';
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
