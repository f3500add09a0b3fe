import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { json } from '../../src/http/route.ts';
import { type HttpServer, startHttp } from '../../src/http/server.ts';

let server: HttpServer;
let host: string;
beforeAll(async () => {
  server = await startHttp({
    host: '127.0.0.1',
    port: 0,
    routes: [
      {
        method: 'GET',
        path: '/v1/words',
        access: 'read',
        summary: '',
        handle: ({ query }) => json(query.getAll('word').length),
      },
      { method: 'POST', path: '/v1/echo', access: 'read', summary: '', handle: ({ body }) => json(body) },
    ],
  });
  host = `127.0.0.1:${server.port}`;
});
afterAll(() => server.stop());

interface Talk {
  readonly socket: Socket;
  /** Everything received so far. */
  heard(): string;
  /** Resolves with the received text when it contains `enough`, or when the connection has ended. */
  until(enough: string): Promise<string>;
}

function talk(): Promise<Talk> {
  return new Promise((resolve, reject) => {
    let text = '';
    let ended = false;
    let changed = (): void => {};
    const socket = connect({ port: server.port, host: '127.0.0.1', noDelay: true }, () =>
      resolve({
        socket,
        heard: () => text,
        async until(enough) {
          while (!text.includes(enough) && !ended) await new Promise<void>((done) => (changed = done));
          return text;
        },
      }),
    );
    socket.on('error', reject);
    socket.on('data', (bytes) => {
      text += bytes.toString('latin1');
      changed();
    });
    socket.on('close', () => {
      ended = true;
      changed();
    });
  });
}

const statusOf = (answer: string): string => answer.split('\r\n', 1)[0] ?? '';

/** Sends each piece in its own segment. Returns the first line of the answer. */
async function inPieces(...pieces: readonly string[]): Promise<string> {
  const { socket, until } = await talk();
  for (const [at, piece] of pieces.entries()) {
    if (at > 0) await sleep(5);
    socket.write(piece, 'latin1');
  }
  const answer = await until('\r\n\r\n');
  socket.destroy();
  return statusOf(answer);
}

describe('a request in pieces', () => {
  test('is answered wherever it is split', async () => {
    const request = `GET /v1/words?word=a HTTP/1.1\r\nHost: ${host}\r\nAccept: */*\r\n\r\n`;
    const cuts = Array.from({ length: request.length - 1 }, (_, index) => index + 1);
    const answers = await Promise.all(cuts.map((cut) => inPieces(request.slice(0, cut), request.slice(cut))));
    expect(answers.filter((answer) => answer !== 'HTTP/1.1 200 OK')).toEqual([]);
  });

  test('is answered byte by byte, with its body', async () => {
    const body = '{"a":[1,2]}';
    const head = `POST /v1/echo HTTP/1.1\r\nHost: ${host}\r\nContent-Type: application/json\r\n`;
    expect(await inPieces(...`${head}Content-Length: ${body.length}\r\n\r\n${body}`)).toBe('HTTP/1.1 200 OK');
    expect(
      await inPieces(...`${head}Transfer-Encoding: chunked\r\n\r\n${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`),
    ).toBe('HTTP/1.1 200 OK');
  });

  test('is answered where its query is longer than a segment', async () => {
    const request = `GET /v1/words?${'word=abcdefgh&'.repeat(150)} HTTP/1.1\r\nHost: ${host}\r\n\r\n`;
    expect(await inPieces(request)).toBe('HTTP/1.1 200 OK');
    expect(await inPieces(request.slice(0, 1448), request.slice(1448))).toBe('HTTP/1.1 200 OK');
  });
});

describe('headers', () => {
  test('are taken, or refused with 431 where they are too many', async () => {
    const withHeaders = (count: number): string =>
      `GET /v1/words HTTP/1.1\r\nHost: ${host}\r\n${Array.from({ length: count }, (_, n) => `X-${n}: v\r\n`).join('')}\r\n`;
    for (const count of [0, 10, 50, 90]) expect(await inPieces(withHeaders(count)), `${count}`).toBe('HTTP/1.1 200 OK');
    for (const count of [95, 97, 98, 99, 100, 105, 120, 200, 500, 1000, 5000]) {
      expect(await inPieces(withHeaders(count)), `${count}`).toMatch(/^HTTP\/1\.1 (200|431) /);
    }
  });

  test('that offer another protocol have no effect', async () => {
    const offer = `Host: ${host}\r\nConnection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQA\r\n`;
    const { socket, until, heard } = await talk();
    socket.write(`GET /v1/words?word=a HTTP/1.1\r\n${offer}\r\n`);
    expect(await until('\r\n\r\n1')).toContain('HTTP/1.1 200 OK');
    const before = heard().length;
    socket.write(
      `POST /v1/echo HTTP/1.1\r\n${offer}Content-Type: application/json\r\nContent-Length: 9\r\n\r\n"second"`,
    );
    await sleep(20);
    socket.write(' ');
    expect((await until('"second"')).slice(before)).toContain('HTTP/1.1 200 OK');
    socket.destroy();
  });
});

describe('a connection', () => {
  test('carries request after request', async () => {
    const { socket, until } = await talk();
    for (let count = 1; count <= 20; count++) {
      socket.write(`GET /v1/words?${'word=a&'.repeat(count)} HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
      expect(await until(`\r\n\r\n${count}`)).toContain(`\r\n\r\n${count}`);
    }
    socket.destroy();
  });

  // With the defaults of Node.js, the first two connections would outlast this timeout.
  test('is closed after some seconds without a complete or further request', { timeout: 55_000 }, async () => {
    const startMs = performance.now();
    const ended = async (text: string): Promise<number> => {
      const { socket, until } = await talk();
      socket.write(text);
      await until('never');
      return performance.now() - startMs;
    };
    const whole = `GET /v1/words HTTP/1.1\r\nHost: ${host}\r\n\r\n`;
    for (const ms of await Promise.all([ended(''), ended(whole.slice(0, 20)), ended(whole)])) {
      expect(ms).toBeGreaterThan(7_000);
    }
  });

  test.each([
    ['/v1/echo', 'HTTP/1.1 413 Payload Too Large'],
    ['/v1/nothing', 'HTTP/1.1 404 Not Found'],
  ])('brings the answer to who sends a body that nobody wants to %s', async (path, status) => {
    const body = Buffer.alloc(2_000_000, 'x');
    const head = `POST ${path} HTTP/1.1\r\nHost: ${host}\r\nContent-Type: application/json\r\n`;
    for (let count = 0; count < 20; count++) {
      const { socket, until } = await talk();
      socket.write(`${head}Content-Length: ${body.length}\r\n\r\n`);
      socket.write(body);
      expect(statusOf(await until('error'))).toBe(status);
      socket.destroy();
    }
  });
});
