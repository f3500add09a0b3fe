import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../../base/durable-file.ts';
import type { PeerClient } from '../../http/peer-http.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { hashText, type Json } from '../../verwalter/canonical.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { newerThan, newestOf, newRecord, readRecords, recordsOfText, type SharedRecord } from './merge.ts';

export interface RecordStore {
  /** Null: not set, or removed. */
  get(key: string): Json;
  /** Name and value of all records KIND/NAME that are set, in order of their names. */
  all(kind: string): ReadonlyMap<string, Json>;
  /**
   * Sets a value on all nodes; null removes it. Resolves once it is on this node's disk, with the host names of
   * unreachable nodes. Those get the value later from any other node. Rejects if it cannot be stored.
   */
  set(key: string, value: Json): Promise<readonly string[]>;
  /** Increases with each change or removal of a record of this kind; 0 if there never was one. */
  version(kind: string): number;
  /** Exchanges all records with the agent at this address. Rejects on failure, for example with a 0.1.0 agent. */
  exchange(addr: string): Promise<void>;
  /** Calls the listener after each change from any node. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  /** The endpoint that other nodes call. */
  readonly route: Route;
  stop(): void;
}

export interface RecordStoreOptions {
  /** Null: the records are not stored. */
  readonly storageDir: string | null;
  /** The first one signs, all are accepted. Empty: a cluster on one machine. */
  readonly keys: readonly Uint8Array[];
  readonly peers: Pick<Peers, 'members' | 'onChange'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly nowMs: () => number;
  readonly random: () => number;
  readonly log: (line: string) => void;
  /** Pause between two comparisons with another node. */
  readonly compareMs?: number;
}

const peerPath = '/v1/peer/records';
const timeoutMs = 3_000;
/** Size limit for a response with all records. */
const mostBytes = 16 * 1024 * 1024;
/** Servers limit a request to 64 KiB. */
const mostSentBytes = 48 * 1024;

/**
 * Stores the shared records of the cluster (merge.ts) in STORAGE/records.json. A change is sent to all nodes
 * immediately. Each node also compares its records periodically with a random peer, and immediately with a new member,
 * so that nodes that were offline catch up.
 */
export function openRecords(options: RecordStoreOptions): RecordStore {
  const { keys, peers, http, log, nowMs } = options;
  const file = options.storageDir === null ? null : join(options.storageDir, 'records.json');
  const records = new Map<string, SharedRecord>();
  const listeners = new Set<() => void>();
  let digest = '';
  let writing: Promise<void> = Promise.resolve();
  let stopped = false;

  for (const record of readFile()) records.set(record.key, record);
  digest = digestOf();

  function readFile(): readonly SharedRecord[] {
    if (file === null) return [];
    let text: string;
    try {
      text = readFileSync(file, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') log(`${file}: ${(error as Error).message}`);
      return [];
    }
    try {
      return recordsOfText(keys, text);
    } catch (error) {
      log(`${file}: ${(error as Error).message}; the values come back from the other nodes`);
      return [];
    }
  }

  function digestOf(): string {
    const versions = [...records.values()].map(({ key, at, mac }) => `${key} ${at} ${mac}`).sort();
    return hashText(versions.join('\n'));
  }

  /** Writes one version at a time. */
  function write(): Promise<void> {
    if (file === null) return Promise.resolve();
    const next = writing
      .catch(() => {})
      .then(() => writeDurably(file, `${JSON.stringify({ version: 1, records: [...records.values()] })}\n`, 0o600));
    writing = next;
    return next;
  }

  /** Returns when the file is written; rejects if it cannot be. */
  function take(news: readonly SharedRecord[]): Promise<void> {
    for (const record of news) records.set(record.key, record);
    digest = digestOf();
    for (const listener of [...listeners]) listener();
    return write();
  }

  async function merge(given: unknown): Promise<void> {
    const news = newerThan(records, readRecords(keys, given));
    if (news === null) return;
    await take(news).catch((error: Error) => log(`${file} cannot be written: ${error.message}`));
  }

  /** Exchanges differing records with another node. */
  async function compareWith(addr: string): Promise<void> {
    const reply = (await http.postJson(addr, peerPath, { digest }, timeoutMs, mostBytes)) as { records?: unknown };
    if (reply?.records === undefined) return;
    await merge(reply.records);
    const theirs = new Map(readRecords(keys, reply.records).map((record) => [record.key, record]));
    const missing = newerThan(theirs, [...records.values()]);
    for (const part of parts(missing ?? [])) {
      await http.postJson(addr, peerPath, { records: part }, timeoutMs, mostBytes);
    }
  }

  const alive = () => peers.members().filter(({ liveness }) => liveness === 'alive');
  const known = new Set<string>();
  const greet = (): void => {
    const present = alive();
    for (const { id, addr } of present) {
      if (known.has(id)) continue;
      known.add(id);
      compareWith(addr).catch(() => known.delete(id));
    }
    // A node that was offline may have missed a change.
    const ids = new Set(present.map(({ id }) => id));
    for (const id of known) if (!ids.has(id)) known.delete(id);
  };
  const quiet = peers.onChange(greet);
  greet();
  const timer = setInterval(() => {
    greet();
    const others = alive();
    const other = others[Math.floor(options.random() * others.length)];
    // Older versions do not have this path. An unreachable node is compared later.
    if (other !== undefined) compareWith(other.addr).catch(() => {});
  }, options.compareMs ?? 30_000).unref();

  return {
    get: (key) => records.get(key)?.value ?? null,
    all(kind) {
      const found = [...records.values()]
        .filter(({ key, value }) => value !== null && key.startsWith(`${kind}/`))
        .map(({ key, value }) => [key.slice(kind.length + 1), value] as const);
      return new Map(found.sort(([a], [b]) => (a < b ? -1 : 1)));
    },
    async set(key, value) {
      const record = newRecord(keys, records, key, value, nowMs());
      await take([record]);
      const told = alive().map(async ({ addr, hostname }) => {
        try {
          await http.postJson(addr, peerPath, { records: [record] }, timeoutMs, mostBytes);
          return [];
        } catch {
          return [hostname];
        }
      });
      return (await Promise.all(told)).flat();
    },
    version: (kind) => newestOf(records, kind),
    exchange: compareWith,
    onChange(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    route: {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      summary: 'values that all nodes hold, from another agent',
      async handle({ body }) {
        if (stopped) return problem(503, 'this agent stops');
        const { digest: theirs, records: given } = (body ?? {}) as { digest?: unknown; records?: unknown };
        if (given !== undefined) await merge(given);
        return json(typeof theirs === 'string' && theirs !== digest ? { records: [...records.values()] } : {});
      },
    },
    stop() {
      stopped = true;
      quiet();
      clearInterval(timer);
    },
  };
}

/** Splits the records into batches that fit the request size limit. */
function parts(records: readonly SharedRecord[]): readonly (readonly SharedRecord[])[] {
  const all: SharedRecord[][] = [];
  let size = mostSentBytes;
  for (const record of records) {
    const bytes = Buffer.byteLength(JSON.stringify(record)) + 1;
    if (size + bytes > mostSentBytes) {
      all.push([]);
      size = 0;
    }
    all.at(-1)?.push(record);
    size += bytes;
  }
  return all;
}
