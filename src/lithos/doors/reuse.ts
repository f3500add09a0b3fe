/** Returns the result of `make`, or an earlier one if the key and the JSON of the inputs were the same. */
export type Reuse = <T>(key: string, inputs: unknown, make: () => T) => T;

export const noReuse: Reuse = (_key, _inputs, make) => make();

interface Result {
  readonly inputs: string;
  readonly value: unknown;
}

/** Returns a function that begins a round. A round can reuse only the results of the previous one, so nothing piles up. */
export function reuseByRounds(): () => Reuse {
  let results = new Map<string, Result>();
  return () => {
    const before = results;
    results = new Map();
    return <T>(key: string, inputs: unknown, make: () => T): T => {
      const [text, last] = [JSON.stringify(inputs), before.get(key)];
      const result = last?.inputs === text ? last : { inputs: text, value: make() };
      results.set(key, result);
      return result.value as T;
    };
  };
}
