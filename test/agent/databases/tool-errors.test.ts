import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { ask } from '../../../src/features/databases/agent/server.ts';

it.each(['gzip: stdout: Broken pipe', 'zstd: error 70 : Write error : cannot write block : Broken pipe '])(
  'the error of a tool comes without its consequence "%s"',
  async (line) => {
    const ended = Promise.resolve({ code: 1, errors: `ERROR: syntax error\n${line}\n` });
    const exec = async () => ({ output: Readable.from([]), ended, feed: async () => {}, close() {} });
    const server = { exec, engine: 'postgres', port: 5432, database: 'shop' };
    await expect(ask(server as never, 'import')).rejects.toThrow(/^ERROR: syntax error$/);
  },
);
