import { existsSync, readFileSync } from 'node:fs';
import type * as v from 'valibot';
import { replaceFile } from '../../base/replace-file.ts';
import type { Parsed } from '../../base/schema.ts';
import { NewerFormat } from '../../formats/table.ts';
import { readTickets, type Ticket } from '../trust/ticket.ts';
import { ledgerFile, type pathRecord, type placed, type shape } from './stored.ts';

export type Shape = Parsed<typeof shape>;
export type Placed = v.InferOutput<typeof placed>;

/** What a node remembers about one path. */
export interface PathRecord extends Omit<v.InferOutput<typeof pathRecord>, 'tickets'> {
  /** Oldest first; never empty. */
  tickets: readonly Ticket[];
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
      if (existsSync(file)) this.#load(readFileSync(file));
    } catch (error) {
      if (error instanceof NewerFormat) throw error.at(file);
      throw new Error(`${file}: ${(error as Error).message}; remove the file to get the tickets from the other hosts`);
    }
    this.#written = this.#text();
  }

  #load(bytes: Buffer): void {
    const { paths, grants } = ledgerFile.parse(bytes);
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
    return ledgerFile.text({ paths, grants: [...this.grants] });
  }

  /** Writes only after a change. */
  save(): void {
    const text = this.#text();
    if (text === this.#written) return;
    replaceFile(this.#file, text, { mode: 0o600, durable: true });
    this.#written = text;
  }
}
