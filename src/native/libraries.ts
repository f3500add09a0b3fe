// The run-time part of scripts/on-demand.mjs. It must import nothing that is itself loaded on demand.

declare const require: NodeJS.Require;

/** The descriptor of `libraries.txt`, which thread-program.ts passes to threads. */
export const keptLibraries: unique symbol = Symbol.for('stellwerk.libraries');

/** The bytes of one library in `libraries.txt`. */
export interface LibraryPlace {
  readonly name: string;
  readonly start: number;
  readonly end: number;
}

/**
 * Returns the exports of a module that is loaded when one of them is read. esbuild gives each importer an object with
 * the same prototype. The value is stored in that object, so only the first read of a name reaches the proxy.
 */
export function lazyExports(load: () => object): object {
  let loaded: object | null = null;
  const get = (_: object, name: string | symbol, importer: object): unknown => {
    // esbuild reads this marker when the importer is initialized.
    if (name === '__esModule') return undefined;
    loaded ??= load();
    const value: unknown = Reflect.get(loaded, name);
    Object.defineProperty(importer, name, { value });
    return value;
  };
  return Object.create(new Proxy({}, { get }));
}

/** Opens the libraries once. A daemon calls this at its start, because an upgrade may replace the file later. */
export function openLibraries(): number {
  const globals = globalThis as { [keptLibraries]?: number };
  const { openSync } = require('node:fs') as typeof import('node:fs');
  globals[keptLibraries] ??= openSync(new URL('./libraries.txt', import.meta.url), 'r');
  return globals[keptLibraries];
}

export function loadLibrary({ name, start, end }: LibraryPlace): object {
  const { readSync } = require('node:fs') as typeof import('node:fs');
  const { compileFunction } = require('node:vm') as typeof import('node:vm');
  const bytes = Buffer.allocUnsafeSlow(end - start);
  if (readSync(openLibraries(), bytes, 0, bytes.length, start) < bytes.length) {
    throw new Error(`cannot load ${name}: dist/libraries.txt is truncated; install stellwerk again`);
  }
  const module = { exports: {} };
  compileFunction(bytes.toString(), ['module', 'require'], { filename: name })(module, require);
  return module.exports;
}
