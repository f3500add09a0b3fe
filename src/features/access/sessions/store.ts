// Keeps the ledgers of sessions in the shared records.
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { RecordStore } from '../../../agent/records/store.ts';
import { repeater } from '../../../base/repeater.ts';
import { RequestFailure } from '../../../http/route.ts';
import { merged, readLedger } from './ledger.ts';
import { type Ledger, sessionRecords } from './records.ts';

export interface SessionStore {
  names(): readonly string[];
  of(name: string): Ledger;
  /** Takes effect on this host at once, and is stored soon. */
  note(name: string, change: Partial<Ledger>): void;
  /** Resolves with the hosts that have not stored it. Rejects with a RequestFailure. */
  store(name: string, change: Partial<Ledger>): Promise<readonly string[]>;
  stop(): void;
}

export interface SessionStoreOptions {
  readonly records: Pick<RecordStore, 'get' | 'all' | 'setWithoutMajority' | 'onChange'>;
  readonly nowMs: () => number;
  readonly warn: (line: string) => void;
}

/** A program that logs in for each request must not keep the disks of all hosts busy. */
const pauseMs = 1_000;

export function sessionStore({ records, nowMs, warn }: SessionStoreOptions, onChange: () => void): SessionStore {
  /** The newest record wins, also if its writer has missed an earlier one. This keeps what such a record has lost. */
  const known = new Map<string, Ledger>();
  const storedOf = (name: string): Ledger | null => readLedger(records.get(sessionRecords.key(name)));
  const of = (name: string, change: Partial<Ledger> = {}): Ledger => merged([known.get(name) ?? {}, change], nowMs());

  const writer = repeater(
    async () => {
      const atMs = nowMs();
      const changes = [...known].flatMap(([name, ledger]) => {
        const [stored, wanted] = [storedOf(name), merged([ledger], atMs)];
        return stored === null || isDeepStrictEqual(merged([stored], atMs), wanted)
          ? []
          : [sessionRecords.change(name, wanted)];
      });
      if (changes.length === 0) return null;
      await records.setWithoutMajority(Object.assign({}, ...changes));
      await sleep(pauseMs, undefined, { ref: false });
      return null;
    },
    (problem) => warn(`the list of sessions cannot be stored: ${problem}`),
  );

  function read(): void {
    for (const [name, ledger] of sessionRecords.all(records)) known.set(name, of(name, ledger));
  }

  function changed(): void {
    onChange();
    writer.wake();
  }

  read();
  const unsubscribe = records.onChange(() => {
    read();
    changed();
  });
  return {
    names: () => [...known.keys()].sort(),
    of: (name) => of(name),
    note(name, change) {
      known.set(name, of(name, change));
      changed();
    },
    async store(name, change) {
      if (storedOf(name) === null)
        throw new RequestFailure(
          409,
          `this host cannot read the sessions of ${name}; ask a host with the newest version`,
        );
      return records.setWithoutMajority(sessionRecords.change(name, of(name, change))).catch((error: Error) => {
        throw new RequestFailure(507, `${error.message}. Run "stellwerk users logout" with --to for another host`);
      });
    },
    stop() {
      unsubscribe();
      writer.stop();
    },
  };
}
