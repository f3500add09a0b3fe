import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { blake2b } from '@noble/hashes/blake2.js';
import * as fc from 'fast-check';
import { afterAll, expect, it } from 'vitest';
import { chunkBytes } from '../../src/native/sync.ts';
import { generateKey } from '../../src/ssh/private-key.ts';
import { signText } from '../../src/ssh/signature.ts';
import { Channel, Misbehaviour, type Protocol } from '../../src/sync/channel.ts';
import { IndexTable } from '../../src/sync/image/index-table.ts';
import { InvalidIndex, readIndex, writeIndex } from '../../src/sync/image/index-text.ts';
import { holeDigest, layoutOf } from '../../src/sync/image/layout.ts';
import { pacer } from '../../src/sync/mover/supply.ts';
import { wantedImages } from '../../src/sync/placer/retention.ts';
import { scanFolder } from '../../src/sync/push/scan.ts';
import { Sender } from '../../src/sync/push/sender.ts';
import { currentTickets, readTicket, type Ticket, ticketText } from '../../src/sync/trust/ticket.ts';
import { writeTree } from './trees.ts';

const dir = mkdtempSync(join(tmpdir(), 'sync-formats-'));
afterAll(() => rmSync(dir, { recursive: true }));
const portable = (text: string) => Buffer.from(blake2b(Buffer.from(text), { dkLen: 32 })).toString('hex');
const index = `stellwerk-index 2\nd 0755 0 0 0 "/"\nf 0644 0 0 1000 5 ${portable('hello')} "/hello"\nl 0 0 "hello" "/link"\n`;

it('the id of an image is the same in C++, in TypeScript and with b2sum', () => {
  const root = writeTree(dir, { hello: 'hello' });
  chmodSync(root, 0o755);
  chmodSync(join(root, 'hello'), 0o644);
  symlinkSync('hello', join(root, 'link'));
  const scan = scanFolder(root, { owners: 'root', latest: 1000, cacheDir: null });
  expect(scan.index().toString()).toBe(index);
  expect([
    portable(index),
    execFileSync('b2sum', ['-l', '256'], { input: index, encoding: 'utf8' }).slice(0, 64),
  ]).toEqual([scan.id, scan.id]);
});

it('a scan reads only changed files, and a later change ends the upload', async () => {
  const root = writeTree(dir, { a: 'aaa', b: 'bbbbb' });
  await sleep(2_100);
  const scan = () => {
    const read: number[] = [];
    return {
      ...scanFolder(root, {
        owners: 'root',
        latest: null,
        cacheDir: join(dir, 'cache'),
        onRead: (bytes) => read.push(bytes),
      }),
      sizes: read,
    };
  };
  const first = scan();
  expect(scan()).toMatchObject({ id: first.id, sizes: [] });
  writeFileSync(join(root, 'a'), 'AAA');
  utimesSync(join(root, 'a'), 1_700_000_000, 1_700_000_000);
  expect(scan()).toMatchObject({ id: expect.not.stringContaining(first.id), sizes: [3] });
  await expect(
    new Sender(first).handlers.piece({ path: '/s/a', id: first.id, piece: 0, only: null }, Promise.resolve()),
  ).rejects.toThrow(/changed while it was read/);
});

it('a damaged index is refused or contains only plain paths', async () => {
  const insert = fc.oneof(fc.string({ maxLength: 3 }), fc.constantFrom('/', '..', '/../', '\n', '\\u0000', '"'));
  await fc.assert(
    fc.property(fc.nat(index.length), fc.nat(6), insert, (at, cut, text) => {
      let paths: readonly string[] = [];
      try {
        paths = readIndex(Buffer.from(index.slice(0, at) + text + index.slice(at + cut))).map(({ path }) => path);
      } catch (error) {
        expect(error).toBeInstanceOf(InvalidIndex);
      }
      for (const path of paths) expect(join('/', path.replaceAll('\0', ''))).toBe(path);
    }),
    { numRuns: 3_000 },
  );
});

it('the native reader of an index accepts the same texts, and finds the same entries and pieces', async () => {
  const [a, b, hole] = ['a'.repeat(64), 'b'.repeat(64), holeDigest()];
  const lines = [
    ...['stellwerk-index 2', 'd 0755 0 0 0 "/"', `f 1644 1 2 3 ${3 * chunkBytes + 1} ${a},${hole},${a},${b} "/a"`],
    ...[
      'd 0700 0 0 9 "/b"',
      'l 0 0 "\\u00ff\\\\" "/b\\""',
      `f 0644 0 0 0 1 ${b} "/b/\\n\xe4"`,
      'f 0644 0 0 0 0 - "/b/c"',
    ],
    ...['h 1 2 "/a" "/c"', ''],
  ].join('\n');
  const outcome = (read: () => unknown): unknown => {
    try {
      return read();
    } catch (error) {
      return error instanceof InvalidIndex ? null : error;
    }
  };
  const compare = (latin1: string): unknown => {
    const text = Buffer.from(latin1, 'latin1');
    const expected = outcome(() => layoutOf(readIndex(text)));
    const found = outcome(() => {
      const table = new IndexTable(text);
      const pieces = Array.from({ length: table.pieces.length }, (_, piece) => table.pieces.at(piece));
      const files = table.entries((_, letter) => letter === 'f');
      expect(table.fileCount).toBe(files.length);
      return { entries: table.entries(), files, pieces, bytes: table.bytes };
    });
    expect(found).toEqual(expected);
    return found;
  };
  const many = Array.from({ length: 1_100 }, (_, at) => {
    return `f 0644 0 0 0 ${at < 1_050 ? 1 : chunkBytes} ${`${at}`.padStart(64, '0')} "/d${1_000 + at}"\n`;
  });
  expect(compare(lines + many.join(''))).toMatchObject({ pieces: { length: 14 } });
  const words = [
    '',
    '/',
    '.',
    '/..',
    '\n',
    '\r',
    ' ',
    '"',
    '\\',
    '0',
    '2',
    '8',
    '-',
    ',',
    'A',
    'a',
    'd',
    'h',
    'l',
    '\xff',
  ];
  const escapes = [
    '\\/',
    '\\u002f',
    '\\u012f',
    '\\u0000',
    '\\u+02f',
    '\\x',
    '0'.repeat(10),
    'x'.repeat(255),
    'x'.repeat(4_000),
  ];
  // Inside of digests, all positions are alike.
  const places = [...lines.matchAll(/[0-9a-f]{60}|./gs)].map(({ index }) => index);
  await fc.assert(
    fc.property(fc.constantFrom(...places), fc.nat(2), fc.constantFrom(...words, ...escapes), (at, cut, word) => {
      compare(lines.slice(0, at) + word + lines.slice(at + cut));
    }),
    { numRuns: 3_000 },
  );
});

it('an index accepts a hard link only to an earlier file', () => {
  const lines = ['stellwerk-index 2', 'd 0755 0 0 0 "/"', 'f 0644 0 0 0 0 - "/a"', 'l 0 0 "/etc/shadow" "/b"'];
  const withTarget = (target: string) =>
    Buffer.from([...lines, `h 0 0 "${target}" "/c"`, 'f 0644 0 0 0 0 - "/d"', ''].join('\n'));
  expect(writeIndex(readIndex(withTarget('/a')))).toEqual(withTarget('/a'));
  for (const target of ['/', '/b', '/c', '/d', 'a', '/../a', '/etc/shadow'])
    expect(() => readIndex(withTarget(target)), target).toThrow(
      'line 5 of the index: the target is not an earlier file',
    );
});

it('all hosts keep the same tickets, in whatever order these arrive', async () => {
  const ticket = fc
    .tuple(
      fc.constantFrom('append', 'replace', 'remove'),
      fc.constantFrom('a', 'b'),
      fc.nat(4),
      fc.constantFrom(generateKey(), generateKey()),
    )
    .map(
      ([mode, id, time, key]) =>
        readTicket(
          signText(
            ticketText({
              cluster: '',
              path: '/s',
              mode,
              id: mode === 'remove' ? '' : id.repeat(64),
              time,
              bytes: 0,
              indexBytes: 0,
            }),
            key,
          ),
        )!,
    );
  const merged = (all: readonly Ticket[]) =>
    all.reduce((known: readonly Ticket[], each) => currentTickets(known.concat(each)), []);
  await fc.assert(
    fc.property(fc.array(ticket), (all) => void expect(merged([...all.toReversed(), ...all])).toEqual(merged(all))),
  );
});

it('retention keeps used images, then recent ones up to the maximum, then the newest up to the minimum', async () => {
  const image = fc.record({ time: fc.nat(100), use: fc.constantFrom(null, null, 'used') });
  await fc.assert(
    fc.property(
      fc.uniqueArray(image, { selector: ({ time }) => time }),
      fc.nat(4),
      fc.nat(4),
      fc.nat(100),
      (given, min, max, keepRecent) => {
        const rules = { autoClean: true, keepMinDirectories: min, keepMaxDirectories: max, keepRecent };
        const images = given.map((each) => ({ ...each, path: `/s/a/${each.time}`, isPlaced: true }));
        const used = images.filter(({ use }) => use !== null);
        const rest = images.filter(({ use }) => use === null).sort((a, b) => b.time - a.time);
        const count = Math.max(
          Math.min(max, rest.filter(({ time }) => 100 - time < keepRecent).length),
          min - used.length,
        );
        // Neither an image of another folder nor one that has not arrived displaces any.
        const others = [
          { path: '/s/b/x', time: 101, use: null, isPlaced: true },
          { path: '/s/a/x', time: 101, use: null, isPlaced: false },
        ];
        const kept = [...wantedImages([...images, ...others], rules, 100).keys()].filter((path) => !path.endsWith('x'));
        expect(kept.sort()).toEqual([...used, ...rest.slice(0, count)].map(({ path }) => path).sort());
      },
    ),
  );
});

it('the rate limit holds within 1 % over 10 s, even if timers are late', async () => {
  let [nowMs, bytes] = [1_000, 0];
  const pace = pacer(
    5e6,
    () => nowMs,
    async (ms) => {
      nowMs += ms + 7;
    },
  );
  for (; nowMs < 11_000; bytes += 16_384) await pace(16_384);
  expect(Math.abs(bytes / 5e7 - 1)).toBeLessThan(0.01);
});

it('a channel answers any frame or closes', async () => {
  const json = fc.oneof(
    fc.json(),
    fc.string(),
    fc.constantFrom('{"method":"echo","data":1}', '{"method":"constructor"}'),
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(0, 1, 1, 2, 3),
      json,
      fc.constantFrom(0, 2 ** 32 - 1),
      async (kind, text, bodyBytes) => {
        const written: Buffer[] = [];
        const stream = new Duplex({ read() {}, write: (bytes, _, done) => done(void written.push(bytes)) });
        const channel = new Channel<Protocol, Protocol>(stream, { echo: (request) => request }, { maxBytes: 1_000 });
        const head = Buffer.from(Uint32Array.of(kind, 1, Buffer.byteLength(text), bodyBytes).buffer).swap32();
        for (const byte of Buffer.concat([head, Buffer.from(text)])) stream.push(Buffer.of(byte));
        await setImmediate();
        if (channel.isOpen) expect(written[0]?.readUInt32BE(0)).toBe(text.includes('"echo"') ? 2 : 3);
        else expect(await channel.closed).toBeInstanceOf(Misbehaviour);
        channel.close();
      },
    ),
  );
});
