// For JSON objects that name their format in a field, and for readers that tolerate damage but not a newer format.
import { readFileSync } from 'node:fs';
import { isObject, tryParseJson } from '../base/json.ts';
import { type FormatName, formats, NewerFormat } from './table.ts';

/** Null for a known format, and for damage. */
export function newerFormat(format: FormatName, found: unknown): NewerFormat | null {
  return Number.isInteger(found) && Number(found) > formats[format].number
    ? new NewerFormat(format, Number(found))
    : null;
}

/** Throws `NewerFormat` with the path if the file has one. A missing or damaged file passes. */
export function refuseNewerFile(format: FormatName, path: string, field: 'format' | 'version' = 'format'): void {
  let stored: unknown;
  try {
    stored = tryParseJson(readFileSync(path, 'utf8'));
  } catch {
    return;
  }
  const newer = isObject(stored) ? newerFormat(format, stored[field]) : null;
  if (newer !== null) throw newer.at(path);
}
