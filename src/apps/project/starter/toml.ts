// Reads the TOML files of package managers. The package manager itself reports values of a wrong type.
import { parse, TomlError } from 'smol-toml';
import { isObject, type JsonObject } from '../../../base/json.ts';
import { ManifestError } from '../failure.ts';
import { type Files, parsingOnce } from './files.ts';

const parseOnce = parsingOnce((text) => parse(text, { integersAsBigInt: 'asNeeded' }));

/** An empty table if the file is missing. Throws a ManifestError. */
export function tomlOf(files: Files, path: string): unknown {
  try {
    return parseOnce(files.text(path));
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    // The other lines quote the file, which may have the password of a package index.
    throw new ManifestError(`${path}:${error.line}:${error.column}: ${error.message.split('\n')[0]}`);
  }
}

/** The values at a path of keys such as `target.*.dependencies`, in which `*` is any key. An array counts as its items. */
export function valuesAt(root: unknown, path: string): readonly unknown[] {
  let values = [root].flat();
  for (const key of path.split('.'))
    values = values
      .filter(isObject)
      .flatMap((table) => (key === '*' ? Object.values(table) : [table[key] ?? []]).flat());
  return values;
}

export function stringsAt(root: unknown, ...paths: readonly string[]): readonly string[] {
  return paths.flatMap((path) => valuesAt(root, path)).filter((value) => typeof value === 'string');
}

export function tablesAt(root: unknown, ...paths: readonly string[]): readonly JsonObject[] {
  return paths.flatMap((path) => valuesAt(root, path)).filter(isObject);
}

/** The keys and values of the tables at the paths. */
export function entriesAt(root: unknown, ...paths: readonly string[]): readonly (readonly [string, unknown])[] {
  return tablesAt(root, ...paths).flatMap((table) => Object.entries(table));
}

export function hasTable(root: unknown, path: string): boolean {
  return tablesAt(root, path).length > 0;
}
