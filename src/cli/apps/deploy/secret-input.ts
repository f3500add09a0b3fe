import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import type { Readable } from 'node:stream';
import { assignmentsIn, maxFileBytes, maxValueBytes, tooLong } from '../../../apps/model/dotenv.ts';
import { decodeText } from '../../../base/decode-text.ts';
import { UsageError } from '../../../client/exits.ts';
import { askHidden } from '../../../features/backups/command/host/passphrase.ts';

/** One value, from the terminal or from standard input. */
export async function readValue(name: string): Promise<string> {
  if (process.stdin.isTTY) {
    const typed = await askHidden(`${name}: `);
    if (typed === '') throw new Error(`no value was entered, so ${name} is unchanged`);
    return typed;
  }
  const bytes = await readAll(process.stdin, maxValueBytes, tooLong);
  if (!isUtf8(bytes) || bytes.includes(0))
    throw new UsageError('the value is not UTF-8 text; encode it, for example with base64');
  const value = decodeText(bytes).replace(/\r?\n$/, '');
  if (value === '') throw new UsageError('standard input is empty; to remove a secret, use "stellwerk secrets remove"');
  return value;
}

/** The NAME=VALUE lines of a file. `-` is standard input. */
export async function readAssignments(file: string): Promise<ReadonlyMap<string, string>> {
  const isStdin = file === '-';
  const source = isStdin ? 'standard input' : file;
  const tooMuch = `${source} has more than ${maxFileBytes / 1024} KiB`;
  const bytes = await readAll(isStdin ? process.stdin : createReadStream(file), maxFileBytes, tooMuch);
  const values = assignmentsIn(bytes);
  if (typeof values !== 'string') return values;
  throw new UsageError(`nothing was set: ${source}${values}`);
}

async function readAll(stream: Readable, maxBytes: number, tooMuch: string): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of stream) {
    bytes = Buffer.concat([bytes, chunk as Buffer]);
    if (bytes.length > maxBytes) throw new UsageError(tooMuch);
  }
  return bytes;
}
