import type { Summary } from '../protocols.ts';

/** The first change is sent at once. Further ones are collected for this long. */
const pauseMs = 10;

type Field = keyof Summary;

/** Sends the changed fields of the summary to the agent's control loop. */
export class Summaries {
  readonly #read: { readonly [F in Field]: () => Summary[F] };
  readonly #publish: (changes: Partial<Summary>) => void;
  readonly #sent = new Map<Field, string>();
  readonly #touched = new Set<Field>();
  #sentMs = 0;

  constructor(read: { readonly [F in Field]: () => Summary[F] }, publish: (changes: Partial<Summary>) => void) {
    this.#read = read;
    this.#publish = publish;
  }

  /** These fields may have changed. */
  touch(...fields: readonly [Field, ...Field[]]): void {
    if (this.#touched.size === 0)
      setTimeout(() => this.#send(), Math.max(0, this.#sentMs + pauseMs - performance.now()));
    for (const field of fields) this.#touched.add(field);
  }

  #send(): void {
    const changes: Record<string, unknown> = {};
    for (const field of this.#touched) {
      const value = this.#read[field]();
      const text = JSON.stringify(value);
      if (text !== this.#sent.get(field)) changes[field] = value;
      this.#sent.set(field, text);
    }
    this.#touched.clear();
    this.#sentMs = performance.now();
    if (Object.keys(changes).length > 0) this.#publish(changes);
  }
}
