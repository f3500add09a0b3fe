import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { hashText } from '../../base/canonical-json.ts';
import { readTextFile } from '../../base/text-file.ts';
import type { Library } from './library.ts';

export interface SchedulerSources {
  /** Path within scheduler/v1, as `a/b.lua` → text. */
  readonly files: Readonly<Record<string, string>>;
  /** SHA-256 of paths and texts, including built-in modules. Leaders with the same hash make the same decisions. */
  readonly hash: string;
}

/** Far more than a hand-written file needs. */
const maxSourceBytes = 4 * 1024 * 1024;

const wasmTwins: ReadonlyMap<string, string> = new Map([
  ['scheduler.wasm', 'scheduler/v1/main.lua, which returns { scheduler = function(input) … end }'],
  ['query.wasm', 'scheduler/v1/query.lua, which returns { init, render_roles, query }'],
]);

/** Reads all sources in `<configDir>/scheduler/v1`, or returns the included scheduler. Errors name the file. */
export function readSources(configDir: string, library: Library): SchedulerSources {
  const root = join(configDir, 'scheduler', 'v1');
  const files = existsSync(root) || !existsSync(configDir) ? readFiles(root) : {};
  // Copies of our modules need no main.lua. Other files without one are a mistake.
  const hasOwn = Object.keys(files).some((path) => !path.startsWith('stellwerk/'));
  return withMain(root, hasOwn ? files : { ...includedFiles(library), ...files }, library);
}

export function includedSources(library: Library): SchedulerSources {
  return withMain('', includedFiles(library), library);
}

export function includedFiles({ main }: Library): SchedulerSources['files'] {
  return main === null ? {} : { 'main.lua': main };
}

/** Reads all sources in the folder of a main.lua. Errors name the file. */
export function readTree(root: string, library: Library): SchedulerSources {
  return withMain(root, readFiles(root), library);
}

function readFiles(root: string): SchedulerSources['files'] {
  const files: Record<string, string> = {};
  const walk = (folder: string, prefix: string): void => {
    for (const name of readdirSync(folder).sort()) {
      if (name.startsWith('.')) continue;
      const path = join(folder, name);
      const stat = statSync(path);
      if (stat.isDirectory()) walk(path, `${prefix}${name}/`);
      else if (prefix === '' && wasmTwins.has(name)) {
        // The original would run this file instead of Lua, so it must not be ignored silently.
        const twin = wasmTwins.get(name);
        throw new Error(`${path}: WebAssembly is not run; write ${twin} instead, then take this file away`);
      } else if (name.endsWith('.lua')) {
        if (stat.size > maxSourceBytes) throw new Error(`${path}: larger than ${maxSourceBytes} bytes`);
        files[`${prefix}${name}`] = readTextFile(path);
      }
    }
  };
  walk(root, '');
  return files;
}

function withMain(root: string, files: SchedulerSources['files'], library: Library): SchedulerSources {
  if (files['main.lua'] === undefined) throw new Error(`${join(root, 'main.lua')}: there is no such file`);
  return sourcesOf(files, library);
}

/** `files` must be sorted by name, as readTree() returns them. */
export function sourcesOf(files: SchedulerSources['files'], library: Library): SchedulerSources {
  return {
    files,
    hash: hashText(JSON.stringify([Object.entries(files), library.hash])),
  };
}

/** Bytes in another encoding were decoded as U+FFFD: texts of the schedule would contain it. */
export function encodingWarnings(files: SchedulerSources['files']): string[] {
  return Object.entries(files).flatMap(([path, text]) => {
    const at = text.indexOf('\ufffd');
    if (at === -1) return [];
    return [`scheduler/v1/${path}:${text.slice(0, at).split('\n').length}: not UTF-8; save the file as UTF-8`];
  });
}
