import type { ConfigProblem } from './problem.ts';
import { type Invalid, invalid, type Schema } from './schema.ts';

/** One of several independent entries of a file. An error in one leaves the others usable. */
export type Entry<T> =
  | { readonly kind: 'sound'; readonly value: T }
  | { readonly kind: 'broken'; readonly problems: readonly ConfigProblem[] };

export function entry<T>(schema: Schema<T>): Schema<Entry<T>> {
  return {
    ...schema,
    read(reading, node, key): Entry<T> | Invalid {
      const result = reading.separately((): Entry<T> | Invalid => {
        const value = schema.read(reading, node, key);
        return value === invalid ? invalid : { kind: 'sound', value };
      });
      return 'kind' in result ? result : { kind: 'broken', problems: result };
    },
  };
}
