/** Handles all items, a limited number at the same time. Rejects with the first failure. */
export async function workOn<T>(
  items: readonly T[],
  atOnce: number,
  work: (item: T) => Promise<void> | void,
): Promise<void> {
  const rest = items.values();
  const next = async (): Promise<void> => {
    for (const item of rest) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(atOnce, items.length) }, next));
}
