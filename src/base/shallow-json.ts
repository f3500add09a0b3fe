/** Deeper than any value that we read. */
export const mostJsonNesting = 200;

/** Whether lists and objects nest in more than `most` levels. Never goes deeper than that itself. */
export function isDeeper(value: unknown, most: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (most === 0) return true;
  if (Array.isArray(value)) return value.some((item) => isDeeper(item, most - 1));
  for (const key in value) if (isDeeper((value as Readonly<Record<string, unknown>>)[key], most - 1)) return true;
  return false;
}

/**
 * JSON.parse() of text from outside; also throws if the value is nested deeper than we read. What walks a value is often
 * recursive and would use up the stack.
 */
export function parseShallowJson(text: string): unknown {
  const value: unknown = JSON.parse(text);
  if (isDeeper(value, mostJsonNesting)) throw new Error(`nested more than ${mostJsonNesting} deep`);
  return value;
}
