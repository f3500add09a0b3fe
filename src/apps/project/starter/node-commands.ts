// The commands that the members of a workspace give each other with `bin`.
import { posix } from 'node:path';
import type { Files } from './files.ts';
import type { Member } from './node-workspace.ts';
import type { Lines } from './recipe.ts';

/** Relative to the root. */
export function commandFiles({ folder, json: { bin } }: Member): readonly string[] {
  const paths = Object.values(typeof bin === 'string' ? [bin] : { ...bin }).map((path) =>
    posix.join(folder, `${path}`),
  );
  return [...new Set(paths)].filter((path) => /^[\w@][\w@./+-]*$/.test(path) && path.startsWith(`${folder}/`));
}

/**
 * Package managers link only a command whose file exists, and pnpm reads its first line. The real file would repeat the
 * installation after each change, or is not built yet.
 */
export function withPlaceholders(root: Files, paths: readonly string[], install: string): Lines {
  if (paths.length === 0) return [install];
  const firstLine = (path: string): string =>
    /^#![\w ./=-]+$/m.exec(root.text(path).split('\n', 1)[0] ?? '')?.[0] ?? '#!/usr/bin/env node';
  return [
    '# The installation links only the commands whose files exist.',
    ...paths.map((path) => `RUN mkdir -p ${posix.dirname(path)} && echo '${firstLine(path)}' > ${path}`),
    install,
    `RUN rm ${paths.join(' ')}`,
  ];
}

/** The installation would have done this. A build need not write each command. */
export function madeExecutable(paths: readonly string[]): Lines {
  return paths.length === 0 ? [] : [`RUN chmod -f +x ${paths.join(' ')} || true`];
}
