/** Requests that are answered as soon as a condition holds. */
export class Waiters {
  readonly #checks = new Set<() => void>();

  /** Also resolves after `maxMs`. */
  until(holds: () => boolean, maxMs: number): Promise<void> {
    if (maxMs <= 0 || holds()) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        this.#checks.delete(check);
        resolve();
      };
      const check = (): void => {
        if (holds()) end();
      };
      const timer = setTimeout(end, maxMs);
      this.#checks.add(check);
    });
  }

  /** Call this when a condition may have changed. */
  check(): void {
    for (const check of this.#checks) check();
  }
}
