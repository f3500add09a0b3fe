import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { isIndexOf, readIndex } from '../image/index-text.ts';
import { type Layout, layoutOf } from '../image/layout.ts';
import { maxIndexBytes, type Ticket } from '../trust/ticket.ts';

const maxLayouts = 4;

/** The deflated indexes of a share. Each is verified when it is parsed, so a damaged one counts as missing. */
export class Indexes {
  readonly #folder: string;
  readonly #layouts = new Map<string, Layout>();
  /** An index is parsed right after it has arrived, which need not inflate and verify it again. */
  #arrived: { readonly id: string; readonly text: Buffer } | null = null;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** False: it is not the index that the ticket names. */
  store({ id, indexBytes }: Ticket, deflated: Buffer): boolean {
    const text = verified(() => deflated, id, indexBytes);
    if (text === null) return false;
    if (this.text(id) === null) writeFileSync(join(this.#folder, id), deflated, { mode: 0o600 });
    this.#arrived = { id, text };
    return true;
  }

  deflated(id: string): Buffer {
    return readFileSync(join(this.#folder, id));
  }

  text(id: string): Buffer | null {
    return verified(() => this.deflated(id), id, maxIndexBytes);
  }

  /** Throws InvalidIndex. */
  layout(id: string): Layout | null {
    let layout = this.#layouts.get(id);
    const arrived = this.#arrived;
    this.#arrived = null;
    if (layout === undefined) {
      const text = arrived?.id === id ? arrived.text : this.text(id);
      if (text === null) return null;
      layout = layoutOf(readIndex(text));
    }
    this.#layouts.delete(id);
    this.#layouts.set(id, layout);
    for (const oldest of [...this.#layouts.keys()].slice(0, -maxLayouts)) this.#layouts.delete(oldest);
    return layout;
  }

  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of readdirSync(this.#folder)) {
      if (ids.has(id)) continue;
      rmSync(join(this.#folder, id));
      this.#layouts.delete(id);
      if (this.#arrived?.id === id) this.#arrived = null;
    }
  }
}

function verified(read: () => Buffer, id: string, maxOutputLength: number): Buffer | null {
  try {
    const text = inflateSync(read(), { maxOutputLength });
    return isIndexOf(text, id) ? text : null;
  } catch {
    return null;
  }
}
