import { join } from 'node:path';
import pLimit from 'p-limit';
import { recordsFileName, unverifiedFileName } from '../../apps/model/records-files.ts';
import { canonicalJson, hashText } from '../../base/canonical-json.ts';
import type { Json } from '../../base/json.ts';
import { BadInput } from '../../base/schema.ts';
import type { Changes } from '../../formats/record-kind.ts';
import type { BodyOf } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { json, problem, RequestFailure, type Route } from '../../http/route.ts';
import type { Member, Peers } from '../../verwalter/ports.ts';
import { recordsContract as contract } from './contract.ts';
import { openRecordFiles } from './file.ts';
import { answersUntil, minorityFailure, type Shortfall, unconfirmedFailure } from './majority.ts';
import {
  advancedRecord,
  matchesSchema,
  newerThan,
  newestOf,
  newRecord,
  readRecords,
  type SharedRecord,
  type SharedRecords,
  successorOf,
} from './merge.ts';

export interface RecordStore {
  /** Null: not set, or removed. */
  get(key: string): Json;
  /** Whether the record has existed and was then removed. */
  isUnset(key: string): boolean;
  /** Name and value of all records KIND/NAME that are set, in order of their names. */
  all(kind: string): ReadonlyMap<string, Json>;
  /**
   * Makes the changes together. Resolves once a majority of the nodes has stored them, with the names of the hosts that
   * have not. Those get them later. Rejects with a RequestFailure that says whether anything was changed. With `derived`, the
   * values follow from the present ones, so it also rejects if another node has newer ones.
   */
  set(changes: Changes, origin?: 'derived'): Promise<readonly string[]>;
  /** Takes every change that a majority has. Rejects as `set` does. */
  refresh(): Promise<void>;
  /**
   * Like `set`, for a record whose versions count instead of following a clock. So a writer that was frozen, or whose clock
   * is ahead, cannot undo a change with a greater `distance`. `next` gets the present value; undefined leaves it as it is.
   * The new version is at least `least`.
   */
  advance(key: string, next: (value: Json) => Json | undefined, distance?: number, least?: number): Promise<void>;
  /** Whether this node has taken the newer records of another one since its start. */
  hasCompared(): boolean;
  /** Like `set`, but this node's disk is enough. For changes that are needed to regain a majority, or cannot be repeated. */
  setWithoutMajority(changes: Changes): Promise<readonly string[]>;
  /** Like `setWithoutMajority`, for the result of work that is done. It takes effect even on a full disk, and is stored later. */
  report(changes: Changes): Promise<void>;
  /**
   * Gives the values another form with the same meaning. It never overwrites a concurrent change. Resolves once all nodes
   * have all records, and rejects with a RequestFailure otherwise.
   */
  rewrite(formOf: (key: string, value: Json) => Json): Promise<void>;
  /** Increases with each change or removal of a record of this kind whose name has the prefix; 0 if there never was one. */
  version(kind: string, prefix?: string): number;
  /** Exchanges all records with the agent at this address. Rejects on failure. */
  exchange(addr: string): Promise<void>;
  /** Calls the listener after each change from any node. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  /** Names of the stored records of this kind that no cluster key verifies. */
  unverified(kind: string): readonly string[];
  /** False while records of this kind may be in a damaged file, cannot be verified, or do not match their schema. */
  isComplete(kind: string): boolean;
  facts(): RecordFacts;
  /** The endpoint that other nodes call. */
  readonly route: Route;
  stop(): void;
}

export interface RecordFacts {
  /** Null: all stored records are verified or outdated. */
  readonly unverified: { readonly file: string; readonly keys: readonly string[] } | null;
  /** Null: the disk has all records, with the signatures of the current keys. */
  readonly unstored: { readonly file: string; readonly reason: string } | null;
}

export interface RecordStoreOptions {
  /** Null: the records are not stored. */
  readonly storageDir: string | null;
  /** The first one signs, all are accepted. Empty: a cluster on one machine. */
  readonly keys: readonly Uint8Array[];
  readonly peers: Pick<Peers, 'members' | 'onChange'>;
  /** The number of nodes that are a majority now. */
  readonly needed: () => number;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly nowMs: () => number;
  readonly random: () => number;
  readonly log: (line: string) => void;
  /** Pause between two comparisons with another node. */
  readonly compareMs?: number;
}

/** How many nodes have stored a change, and which have not. */
type Spread = Omit<Shortfall, 'needed'>;

const timeoutMs = 3_000;
/** Size limit for a response with all records. */
const maxBytes = 16 * 1024 * 1024;
/** Servers limit a request to 64 KiB. */
const maxSentBytes = 48 * 1024;

/**
 * Holds the shared records of the cluster (merge.ts) and stores them (file.ts). A change is sent to all nodes
 * immediately. Each node also compares its records periodically with a random peer, and immediately with a new member,
 * so that nodes that were offline catch up.
 */
export function openRecords(options: RecordStoreOptions): RecordStore {
  const { storageDir, keys, peers, http, log, nowMs } = options;
  const files = storageDir === null ? null : openRecordFiles(storageDir, keys, log);
  const file = join(storageDir ?? '', recordsFileName);
  const records = new Map(files?.records.map((record) => [record.key, record]));
  const listeners = new Set<() => void>();
  const inTurn = pLimit(1);
  let digest = digestOf();
  /** Whether the file lacks something that is in memory. */
  let isAhead = files?.wasStored === false;
  let writeFailure: string | null = null;
  let stopped = false;
  let hasCompared = false;
  const mismatched = new Set<string>();
  for (const record of records.values()) noteMismatch(record);

  /** Such a record is still stored and passed on, because a host with another version may be able to read it. */
  function noteMismatch(record: SharedRecord): void {
    if (mismatched.has(record.key) || matchesSchema(record)) return;
    mismatched.add(record.key);
    log(`the shared record ${record.key} does not match its schema; it is kept, but counts as not set`);
  }

  function hasMismatch(kind: string): boolean {
    const present = [...mismatched].flatMap((key) => (key.startsWith(`${kind}/`) && records.get(key)) || []);
    return !present.every(matchesSchema);
  }

  function digestOf(): string {
    const versions = [...records.values()].map(({ key, at, mac }) => `${key} ${at} ${mac}`).sort();
    return hashText(versions.join('\n'));
  }

  function take(news: readonly SharedRecord[]): void {
    for (const record of newerThan(records, news) ?? []) {
      records.set(record.key, record);
      noteMismatch(record);
    }
    digest = digestOf();
    for (const listener of [...listeners]) listener();
  }

  /** Resolves when the file has all records, or `writeFailure` is set. */
  function catchUp(): Promise<void> {
    return inTurn(async () => {
      if (!isAhead) return;
      isAhead = false;
      try {
        await files?.write([...records.values()]);
        writeFailure = null;
      } catch (error) {
        isAhead = true;
        if (writeFailure === null) log(`${file} cannot be written: ${(error as Error).message}`);
        writeFailure = (error as Error).message;
      }
    });
  }

  /** Takes records that the file lacks. `catchUp` stores them. */
  function takeAhead(news: readonly SharedRecord[]): readonly SharedRecord[] {
    isAhead = true;
    take(news);
    return news;
  }

  /** The records of other nodes take effect even on a full disk, because they may revoke a token. */
  function merge(given: readonly unknown[]): Promise<void> {
    const news = newerThan(records, readRecords(keys, given));
    if (news !== null) takeAhead(news);
    return catchUp();
  }

  /** An own change takes effect only after it is on the disk. Otherwise it would spread although the request fails. */
  function store(make: (present: SharedRecords) => readonly SharedRecord[]): Promise<readonly SharedRecord[]> {
    return inTurn(async () => {
      try {
        const made = make(records);
        await files?.write([...new Map([...records, ...made.map((record) => [record.key, record] as const)]).values()]);
        take(made);
        return made;
      } catch (error) {
        throw new RequestFailure(
          error instanceof BadInput ? 400 : 507,
          `nothing was changed: ${(error as Error).message}`,
        );
      }
    });
  }

  function ask(addr: string, body: BodyOf<'POST /v1/peer/records'>) {
    return askPeer(http, contract, 'POST /v1/peer/records', { addr, body, timeoutMs, maxBytes });
  }

  async function send(addr: string, list: readonly SharedRecord[]): Promise<void> {
    for (const part of parts(list)) await ask(addr, { records: part });
  }

  /** Exchanges differing records with another node. */
  async function compareWith(addr: string): Promise<void> {
    const reply = await ask(addr, { digest });
    if (reply.records !== undefined) await merge(reply.records);
    hasCompared = true;
    if (reply.records === undefined) return;
    const theirs = new Map(readRecords(keys, reply.records).map((record) => [record.key, record]));
    await send(addr, newerThan(theirs, [...records.values()]) ?? []);
  }

  function recordsOf(changes: Changes): readonly SharedRecord[] {
    const next = new Map(records);
    return Object.entries(changes).map(([key, value]) => {
      const record = newRecord(keys, next, key, value, nowMs());
      next.set(key, record);
      return record;
    });
  }

  function storeChanges(changes: Changes): Promise<readonly SharedRecord[]> {
    return store(() => recordsOf(changes));
  }

  async function report(changes: Changes): Promise<void> {
    const made = await inTurn(() => takeAhead(recordsOf(changes)));
    await catchUp();
    await spread(made, []);
  }

  /** `reached` get the records even if gossip still considers them dead. It waits for `enough` answers, or else for all. */
  async function spread(made: readonly SharedRecord[], reached: readonly Member[], enough?: number): Promise<Spread> {
    const members = peers.members();
    const asked = members.filter(({ id, liveness }) => liveness !== 'dead' || reached.some((each) => each.id === id));
    const told = await answersUntil(enough || asked.length, asked, ({ addr }) => send(addr, made));
    return { count: 1 + told.length, missing: namesOf(members.filter((member) => !told.includes(member))) };
  }

  async function compareWithMajority(): Promise<{ readonly reached: readonly Member[]; readonly needed: number }> {
    const [members, needed] = [peers.members(), options.needed()];
    // The comparison also brings every change that a majority has, so the new records are later than those.
    const reached = await answersUntil(needed - 1, members, ({ addr }) => compareWith(addr));
    if (1 + reached.length < needed) {
      const silent = members.filter((member) => !reached.includes(member));
      throw minorityFailure({ count: 1 + reached.length, needed, missing: namesOf(silent) });
    }
    return { reached, needed };
  }

  async function set(changes: Changes, origin?: 'derived'): Promise<readonly string[]> {
    const read = Object.keys(changes).map((key) => [key, records.get(key)] as const);
    const { reached, needed } = await compareWithMajority();
    if (origin === 'derived' && read.some(([key, record]) => records.get(key) !== record))
      throw new RequestFailure(409, 'nothing was changed, because this host had missed an earlier change. Try again');
    const { count, missing } = await spread(await storeChanges(changes), reached);
    if (count < needed) throw unconfirmedFailure({ count, needed, missing });
    return missing;
  }

  async function advance(key: string, next: (value: Json) => Json | undefined, distance = 1, least = 0): Promise<void> {
    const { reached, needed } = await compareWithMajority();
    const made = await store((present) => {
      const value = next(present.get(key)?.value ?? null);
      return value === undefined
        ? []
        : [advancedRecord(keys, present, key, value, (former) => Math.max(former + distance, least))];
    });
    const { count, missing } = await spread(made, reached, needed - 1);
    if (count < needed) throw unconfirmedFailure({ count, needed, missing });
  }

  async function compareWithAll(): Promise<void> {
    const members = peers.members();
    const reached = await answersUntil(members.length, members, ({ addr }) => compareWith(addr));
    const silent = namesOf(members.filter((member) => !reached.includes(member)));
    if (silent.length > 0) throw new RequestFailure(503, `the shared records do not reach ${silent.join(', ')}`);
  }

  async function rewrite(formOf: (key: string, value: Json) => Json): Promise<void> {
    await compareWithAll();
    await store((present) =>
      [...present.values()].flatMap((record) => {
        const value = record.value === null ? null : formOf(record.key, record.value);
        return canonicalJson(value) === canonicalJson(record.value) ? [] : successorOf(keys, record, value);
      }),
    );
    await compareWithAll();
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
  void catchUp();
  const timer = setInterval(() => {
    greet();
    if (isAhead) void catchUp();
    const others = alive();
    const other = others[Math.floor(options.random() * others.length)];
    // An unreachable node is compared later.
    if (other !== undefined) compareWith(other.addr).catch(() => {});
  }, options.compareMs ?? 30_000).unref();

  const unverified = (kind: string): readonly string[] =>
    (files?.unverified(records) ?? []).flatMap((key) => (key.startsWith(`${kind}/`) ? key.slice(kind.length + 1) : []));

  return {
    get: (key) => records.get(key)?.value ?? null,
    isUnset: (key) => records.get(key)?.value === null,
    all(kind) {
      const found = [...records.values()]
        .filter(({ key, value }) => value !== null && key.startsWith(`${kind}/`))
        .map(({ key, value }) => [key.slice(kind.length + 1), value] as const);
      return new Map(found.sort(([a], [b]) => (a < b ? -1 : 1)));
    },
    set,
    refresh: async () => void (await compareWithMajority()),
    advance,
    hasCompared: () => hasCompared,
    rewrite,
    report,
    setWithoutMajority: async (changes) => (await spread(await storeChanges(changes), [])).missing,
    version: (kind, prefix) => newestOf(records, kind, prefix),
    exchange: compareWith,
    onChange(listener) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    unverified,
    isComplete: (kind) => files?.hasDamaged() !== true && unverified(kind).length === 0 && !hasMismatch(kind),
    facts() {
      const inDoubt = files?.unverified(records) ?? [];
      return {
        unverified: inDoubt.length === 0 ? null : { file: join(storageDir ?? '', unverifiedFileName), keys: inDoubt },
        unstored: writeFailure === null ? null : { file, reason: writeFailure },
      };
    },
    route: route(contract, 'POST /v1/peer/records', async ({ body }) => {
      if (stopped) return problem(503, 'this agent stops');
      if (body.records !== undefined) {
        await merge(body.records);
        // The sender counts this answer towards its majority.
        if (writeFailure !== null) return problem(507, `${file} cannot be written: ${writeFailure}`);
      }
      return json(body.digest !== undefined && body.digest !== digest ? { records: [...records.values()] } : {});
    }),
    stop() {
      stopped = true;
      quiet();
      clearInterval(timer);
    },
  };
}

function namesOf(members: readonly Member[]): readonly string[] {
  return members.map(({ hostname }) => hostname).sort();
}

/** Splits the records into batches that fit the request size limit. */
function parts(records: readonly SharedRecord[]): readonly (readonly SharedRecord[])[] {
  const all: SharedRecord[][] = [];
  let size = maxSentBytes;
  for (const record of records) {
    const bytes = Buffer.byteLength(JSON.stringify(record)) + 1;
    if (size + bytes > maxSentBytes) {
      all.push([]);
      size = 0;
    }
    all.at(-1)?.push(record);
    size += bytes;
  }
  return all;
}
