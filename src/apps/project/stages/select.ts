// Which entries of the key `stages` apply to a stage.

export const anyStage = '*';

/** The keys that match the name, the most general one first. The name may itself be a key such as `pr-*`. */
export function matchingKeys(keys: Iterable<string>, name: string): readonly string[] {
  const rank = (key: string): number => (key.endsWith('*') ? key.length : Number.MAX_SAFE_INTEGER);
  return [...keys]
    .filter((key) => key === name || (key.endsWith('*') && name.startsWith(key.slice(0, -1))))
    .sort((a, b) => rank(a) - rank(b));
}
