/** Runs the work of each key in order. A queue without keys is `pLimit(1)`. */
export class KeyedQueue {
  readonly #ends = new Map<string, Promise<unknown>>();

  inTurn<T>(key: string, work: () => Promise<T> | T): Promise<T> {
    const result = (this.#ends.get(key) ?? Promise.resolve()).then(work);
    const end = result
      .catch(() => {})
      .then(() => {
        if (this.#ends.get(key) === end) this.#ends.delete(key);
      });
    this.#ends.set(key, end);
    return result;
  }

  /** Waits for the turns of all keys. Their order is fixed, so that two callers cannot wait for each other. */
  inTurns<T>(keys: readonly string[], work: () => Promise<T>): Promise<T> {
    return [...new Set(keys)].sort().reduceRight((inner, key) => () => this.inTurn(key, inner), work)();
  }

  /** Without `key`: whether any work is running or waiting. */
  isAtWork(key?: string): boolean {
    return key === undefined ? this.#ends.size > 0 : this.#ends.has(key);
  }
}
