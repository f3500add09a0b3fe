import type { ExceededLimit } from '../formats/recording.ts';
import type { ErrorKind } from './verwalter.ts';

/** The current errors of a node, at most one of each kind. */
export interface ErrorBoard {
  /** Logs the error if it is new. Null clears it. */
  set(kind: ErrorKind, text: string | null, limit?: ExceededLimit): void;
  all(): ReadonlyMap<ErrorKind, string>;
  /** For the errors that a limit of the scheduler has caused. */
  limits(): ReadonlyMap<ErrorKind, ExceededLimit>;
  /** The number of errors since the start. */
  occurred(): number;
}

export function errorBoard(log: (line: string) => void): ErrorBoard {
  const errors = new Map<ErrorKind, string>();
  const limits = new Map<ErrorKind, ExceededLimit>();
  let occurred = 0;
  return {
    set(kind, text, limit) {
      if (text === null || limit === undefined) limits.delete(kind);
      else limits.set(kind, limit);
      if (text === null) errors.delete(kind);
      else if (errors.get(kind) !== text) {
        errors.set(kind, text);
        occurred += 1;
        log(`${kind}: ${text}`);
      }
    },
    all: () => errors,
    limits: () => limits,
    occurred: () => occurred,
  };
}
