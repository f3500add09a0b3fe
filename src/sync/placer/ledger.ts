import { existsSync, readFileSync } from 'node:fs';
import { replaceFile } from '../../base/replace-file.ts';
import { formats, knownFormat, NewerFormat } from '../../formats/table.ts';
import type { Signed } from '../../ssh/signature.ts';
import type { ImageRef } from '../protocols.ts';
import { readTickets, type Ticket } from '../trust/ticket.ts';

export interface Shape {
  /** It is in the folder of a layer. A repair makes it whole, but keeps the paths that the plans of containers have. */
  readonly isWrapped?: true;
  /** It has only its changes to `base`. `index` is the id of their list. */
  readonly layer?: { readonly base: ImageRef; readonly index: string };
}

export interface Placed extends Shape {
  readonly id: string;
  readonly atMs: number;
  /** When the files whose inode had changed were last hashed, and when all were. Absent: at `atMs`. */
  checkedMs?: number;
  hashedMs?: number;
  /** How the folder differs from the index. It stays for its containers until a sound one replaces it. */
  damage?: string;
  /** It has replaced a damaged folder. */
  readonly isRepaired?: true;
}

/** What a node remembers about one path. */
export interface PathRecord {
  /** Oldest first; never empty. */
  tickets: readonly Ticket[];
  placed?: Placed | undefined;
  /** Written before the rename. After a crash, the inode shows whether the rename has happened. */
  placing?: { readonly id: string; readonly inode: string; readonly spare: string; readonly shape?: Shape } | undefined;
  /** Somebody deleted the folder when this was the time of the newest ticket. */
  deleted?: number | undefined;
  /** Valid until a ticket arrives that is newer than `time`. */
  refusal?: { readonly id: string; readonly time: number; readonly reason: string; readonly atMs: number } | undefined;
}

interface Stored {
  readonly version: number;
  readonly paths: readonly (readonly [string, Omit<PathRecord, 'tickets'> & { readonly tickets: readonly Signed[] }])[];
  readonly grants: readonly (readonly [string, number])[];
}

/** The persistent state of a share. */
export class Ledger {
  readonly paths = new Map<string, PathRecord>();
  /** Time of each person's newest grant, so that an agent cannot present an older one again. */
  readonly grants = new Map<string, number>();
  readonly #file: string;
  #written: string;

  constructor(file: string) {
    this.#file = file;
    try {
      if (existsSync(file)) this.#load(JSON.parse(readFileSync(file, 'utf8')));
    } catch (error) {
      if (error instanceof NewerFormat) throw error.at(file);
      throw new Error(`${file}: ${(error as Error).message}; remove the file to get the tickets from the other hosts`);
    }
    this.#written = this.#text();
  }

  #load({ version, paths, grants }: Stored): void {
    knownFormat('sync-ledger', version);
    for (const [path, record] of paths) {
      const tickets = readTickets(record.tickets);
      // The next write would drop a ticket that is skipped here.
      if (tickets.length === 0 || tickets.length < record.tickets.length)
        throw new Error(`${path} has an invalid ticket`);
      this.paths.set(path, { ...record, tickets });
    }
    for (const [name, time] of grants) this.grants.set(name, time);
  }

  #text(): string {
    const paths = [...this.paths].map(
      ([path, record]) => [path, { ...record, tickets: record.tickets.map(({ signed }) => signed) }] as const,
    );
    return `${JSON.stringify({ version: formats['sync-ledger'].number, paths, grants: [...this.grants] } satisfies Stored)}\n`;
  }

  /** Writes only after a change. */
  save(): void {
    const text = this.#text();
    if (text === this.#written) return;
    replaceFile(this.#file, text, { mode: 0o600, durable: true });
    this.#written = text;
  }
}
