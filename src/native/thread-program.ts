import { openSync } from 'node:fs';
import { keptLibraries } from './libraries.ts';
import { type Addon, keptAddons, nativeFile } from './load.ts';

const programs = new Map<string, string>();

/**
 * Returns the program of a worker thread, for `new Worker(program, { eval: true })`. A daemon starts threads at any
 * time, and its files may have been upgraded by then. So the program is opened at the start, and threads use the
 * addons that this process has loaded. If the program cannot be read, the thread fails with that error.
 */
export function threadProgram(url: URL): string {
  const known = programs.get(url.href);
  if (known !== undefined) return known;
  try {
    // Only the thread reads the text. A copy here would cost memory even if the thread never runs.
    const text = `require('node:fs').readFileSync('/proc/self/fd/${openSync(url, 'r')}', 'utf8')`;
    const program = `${preamble(url)}require('node:vm').runInThisContext(${text}, __moduleUrl);`;
    programs.set(url.href, program);
    return program;
  } catch (error) {
    return failingProgram(error as Error);
  }
}

export function failingProgram(error: Error): string {
  return `throw new Error(${JSON.stringify(error.message)})`;
}

/** The build replaces `import.meta.url` by `__moduleUrl`. */
function preamble(url: URL): string {
  const passed = (key: symbol, value: unknown): string =>
    `globalThis[Symbol.for(${JSON.stringify(key.description)})] = ${JSON.stringify(value)};`;
  const libraries = (globalThis as { readonly [keptLibraries]?: number })[keptLibraries];
  return `const __moduleUrl = ${JSON.stringify(url.href)}; ${passed(keptAddons, keep())} ${passed(keptLibraries, libraries)}\n`;
}

let kept: Partial<Record<Addon, string>> | null = null;

/** dlopen(3) identifies a library by its inode, so an open file stays the same library even if its path is replaced. */
function keep(): Partial<Record<Addon, string>> {
  kept ??= Object.fromEntries(
    (['container', 'scanner', 'wal'] as const).map((name) => [
      name,
      `/proc/self/fd/${openSync(nativeFile(`${name}.node`), 'r')}`,
    ]),
  );
  return kept;
}
