import { once } from 'node:events';
import { request } from 'node:http';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { AnswerTimeout, exchange, type WholeAnswer } from '../../src/http/short-request.ts';

async function answerOf(serve: (socket: Socket) => void, timeoutMs = 10_000): Promise<WholeAnswer> {
  const server = createServer((socket) => socket.on('error', () => {}).once('data', () => serve(socket)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return exchange(request({ host: '127.0.0.1', port, agent: false }), undefined, { timeoutMs, maxBytes: 4 });
}

const head = (length: number): string => `HTTP/1.1 200 OK\r\ncontent-length: ${length}\r\n\r\n`;

it('a complete answer counts, whatever follows it', async () => {
  const { status, bytes } = await answerOf((socket) => socket.end(`${head(4)}abcd and more`));
  expect([status, bytes.toString()]).toEqual([200, 'abcd']);
});

it('a larger answer than the limit is refused', async () => {
  await expect(answerOf((socket) => socket.end(`${head(5)}abcde`))).rejects.toThrow('larger than 4 bytes');
});

it('an answer that breaks off is an error with a code', async () => {
  await expect(answerOf((socket) => socket.end(`${head(4)}ab`))).rejects.toMatchObject({
    message: 'the answer broke off',
    code: 'ECONNRESET',
  });
});

it('the time limit includes the body', async () => {
  await expect(answerOf((socket) => socket.write(`${head(4)}ab`), 100)).rejects.toThrow(AnswerTimeout);
});

it('an unexpected upgrade is an error', async () => {
  const upgrade = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n';
  await expect(answerOf((socket) => socket.end(upgrade))).rejects.toThrow();
});
