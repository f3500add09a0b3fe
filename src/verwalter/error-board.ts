import type { ErrorKind } from './verwalter.ts';

/** The current errors of a node, at most one of each kind. */
export interface ErrorBoard {
  /** Logs the error if it is new. Null clears it. */
  set(kind: ErrorKind, text: string | null): void;
  all(): ReadonlyMap<ErrorKind, string>;
  /** The number of errors since the start. */
  occurred(): number;
}

export function errorBoard(log: (line: string) => void): ErrorBoard {
  const errors = new Map<ErrorKind, string>();
  let occurred = 0;
  return {
    set(kind, text) {
      if (text === null) errors.delete(kind);
      else if (errors.get(kind) !== text) {
        errors.set(kind, text);
        occurred += 1;
        log(`${kind}: ${text}`);
      }
    },
    all: () => errors,
    occurred: () => occurred,
  };
}
