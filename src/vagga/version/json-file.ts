import { decodeText } from '../../base/decode-text.ts';
import { errorText } from '../../base/error-text.ts';
import { byBytes, readProjectFile } from '../config/project-file.ts';
import { failed, type Stop } from './outcome.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

/** Reads a JSON object from a project file. A missing file is an ordinary failure. */
export function jsonFile(root: string, path: string): { readonly value: JsonObject } | Stop {
  const read = readProjectFile(root, path);
  if (read.kind === 'absent') return failed(`${path} does not exist`);
  if (read.kind === 'unreadable') return failed(read.message);
  try {
    const value: unknown = JSON.parse(decodeText(read.bytes));
    if (typeof value !== 'object' || value === null || Array.isArray(value))
      return failed(`${path} is not a JSON object`);
    return { value: value as JsonObject };
  } catch (error) {
    return failed(`${path} is not valid JSON: ${errorText(error)}`);
  }
}

/** Canonical JSON: no white space, and keys in byte order. */
export function sortedJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(sortedJson).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const entries = Object.entries(value).sort(([a], [b]) => byBytes(a, b));
  return `{${entries.map(([key, each]) => `${JSON.stringify(key)}:${sortedJson(each)}`).join(',')}}`;
}
