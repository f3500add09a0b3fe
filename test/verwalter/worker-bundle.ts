import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const root = join(import.meta.dirname, '../..');

/** Bundles a program like the build, but within the checkout, so that it finds dist/lua.wasm. */
export const bundleEntry = async (
  entry: string,
  format: 'esm' | 'cjs' = 'esm',
): Promise<{ readonly path: string; remove(): void }> => {
  mkdirSync(join(root, 'build'), { recursive: true });
  const folder = mkdtempSync(join(root, 'build/verwalter-test-'));
  const outfile = join(folder, 'entry.mjs');
  await build({
    entryPoints: [join(root, entry)],
    outfile,
    bundle: true,
    format,
    platform: 'node',
    loader: { '.lua': 'text' },
    ...(format === 'cjs' ? { define: { 'import.meta.url': '__moduleUrl' } } : {}),
    logLevel: 'silent',
  });
  return { path: outfile, remove: () => rmSync(folder, { recursive: true, force: true }) };
};

/** Bundles the worker of the scheduler. */
export const bundleWorker = async (): Promise<{ readonly url: URL; remove(): void }> => {
  const { path, remove } = await bundleEntry('src/verwalter/scheduler/worker.ts', 'cjs');
  return { url: pathToFileURL(path), remove };
};
