import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';

const root = join(import.meta.dirname, '../../..');

/** Bundles the program of a thread in the same way as the build. */
export const bundleThread = async (entry: string): Promise<{ readonly url: URL; remove(): void }> => {
  const folder = mkdtempSync(join(root, 'node_modules/.front-test-'));
  const outfile = join(folder, 'entry.cjs');
  await build({
    entryPoints: [join(root, entry)],
    outfile,
    bundle: true,
    format: 'cjs',
    platform: 'node',
    logLevel: 'silent',
    define: { 'import.meta.url': '__moduleUrl' },
  });
  return { url: pathToFileURL(outfile), remove: () => rmSync(folder, { recursive: true, force: true }) };
};
