// restic tunes scrypt so that each of its runs spends half a second on the password. A key file states its own parameters, so
// tests encrypt the same master key again with small ones.

import { execFileSync } from 'node:child_process';
import { createCipheriv, createHash, scryptSync } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** The folder `keys` of a repository. */
export interface KeyFiles {
  list(): Promise<readonly string[]>;
  read(name: string): Promise<string>;
  write(name: string, text: string): Promise<unknown>;
  remove(name: string): Promise<unknown>;
}

interface KeyFile {
  readonly N: number;
  readonly r: number;
  readonly p: number;
  readonly salt: string;
  /** The nonce, the encrypted master key and the tag. */
  readonly data: string;
}

export function keysInFolder(repository: string): KeyFiles {
  const at = (name = '') => join(repository, 'keys', name);
  return {
    list: () => readdir(at()),
    read: (name) => readFile(at(name), 'utf8'),
    write: (name, text) => writeFile(at(name), text),
    remove: (name) => rm(at(name)),
  };
}

/** `repository` is a URL of the filer of SeaweedFS, which needs no signatures. */
export function keysInFiler(repository: string): KeyFiles {
  async function ask(method: string, name: string, body: string | null = null): Promise<string> {
    const reply = await fetch(`${repository}/keys/${name}`, { method, body, headers: { accept: 'application/json' } });
    if (!reply.ok) throw new Error(`${method} ${reply.url}: HTTP ${reply.status}`);
    return reply.text();
  }
  return {
    list: async () => [...new Set((await ask('GET', '')).match(/(?<=\/keys\/)[0-9a-f]{64}/g))],
    read: (name) => ask('GET', name),
    write: (name, text) => ask('PUT', name, text),
    remove: (name) => ask('DELETE', name),
  };
}

/** Replaces the key file of this password, which changes its id. No restic may be starting meanwhile. */
export async function makeKeyCheap(files: KeyFiles, password: string): Promise<void> {
  for (const name of await files.list()) {
    const text = cheapened(JSON.parse(await files.read(name)), password);
    if (text === null) continue;
    await files.remove(name);
    await files.write(createHash('sha256').update(text).digest('hex'), text);
    return;
  }
  throw new Error('the password opens no key of the repository');
}

/** Creates an empty repository that all users can write. Returns the arguments for `backups setup`. */
export async function cheapRepository(folder: string): Promise<readonly string[]> {
  const [password, file] = ['a made-up password', `${folder}.password`];
  await writeFile(file, password, { mode: 0o600 });
  execFileSync('restic', ['init', '--no-cache', '--repo', folder, '--password-file', file]);
  await makeKeyCheap(keysInFolder(folder), password);
  execFileSync('chmod', ['-R', 'a+rwX', folder]);
  return [folder, '--password-file', file];
}

/** Null: the file belongs to another password. */
function cheapened(file: KeyFile, password: string): string | null {
  const derive = ({ N, r, p, salt }: KeyFile) =>
    scryptSync(password, Buffer.from(salt, 'base64'), 64, { N, r, p, maxmem: 2 ** 28 });
  const cheap = { ...file, N: 128, r: 1, p: 1 };
  const [oldKey, newKey, data] = [derive(file), derive(cheap), Buffer.from(file.data, 'base64')];
  const [nonce, before] = [data.subarray(0, 16), data.subarray(16, -16)];
  if (!tagOf(oldKey, nonce, before).equals(data.subarray(-16))) return null;
  const crypt = (key: Buffer, bytes: Buffer) => createCipheriv('aes-256-ctr', key.subarray(0, 32), nonce).update(bytes);
  const after = crypt(newKey, crypt(oldKey, before));
  const sealed = Buffer.concat([nonce, after, tagOf(newKey, nonce, after)]);
  return JSON.stringify({ ...cheap, data: sealed.toString('base64') });
}

/** Poly1305-AES, which Node.js lacks. */
function tagOf(key: Buffer, nonce: Buffer, message: Buffer): Buffer {
  const littleEndian = (bytes: Iterable<number>) =>
    [...bytes].reduceRight((sum, byte) => 256n * sum + BigInt(byte), 0n);
  const factor = littleEndian(key.subarray(48)) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let tag = 0n;
  for (let at = 0; at < message.length; at += 16)
    tag = ((tag + littleEndian([...message.subarray(at, at + 16), 1])) * factor) % (2n ** 130n - 5n);
  tag += littleEndian(createCipheriv('aes-128-ecb', key.subarray(32, 48), null).update(nonce));
  return Buffer.from(BigInt.asUintN(128, tag).toString(16).padStart(32, '0'), 'hex').reverse();
}
