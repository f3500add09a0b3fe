import type { ConfigProblem } from './problem.ts';
import { type Invalid, invalid, type Schema } from './schema.ts';

/** One of many entries of a file: a mistake in one does not keep the others from being used. */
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
