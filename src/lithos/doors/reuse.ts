import type { Chain } from '../netlink/nft-table.ts';
import type { Rule } from '../netlink/nft-terms.ts';

/** Returns the result of `make`, or an earlier one if the key and the JSON of the inputs were the same. */
export type Reuse = <T>(key: string, inputs: unknown, make: () => T) => T;

export const noReuse: Reuse = (_key, _inputs, make) => make();

/** A chain with a rule for each item. An unchanged one stays the same object, so its rules are not compared. */
export function listChain<T>(name: string, items: readonly T[], ruleOf: (item: T) => Rule, reuse: Reuse): Chain {
  return reuse(name, items, () => ({ name, rules: items.map(ruleOf) }));
}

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
