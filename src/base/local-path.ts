// Paths of this machine, with slashes also on Windows: `C:/shop/www`. Windows accepts that form, and code that compares or
// splits paths needs no second separator.
import path, { type PlatformPath } from 'node:path';

export type LocalPaths = Pick<PlatformPath, 'basename' | 'dirname' | 'join' | 'relative' | 'resolve'> & {
  /** Changes only the separators. */
  readonly withSlashes: (path: string) => string;
};

export function localPaths(system: PlatformPath): LocalPaths {
  const withSlashes = (text: string): string => text.replaceAll(system.sep, '/');
  return {
    withSlashes,
    basename: (text, suffix) => system.basename(text, suffix),
    dirname: (text) => withSlashes(system.dirname(text)),
    join: (...parts) => withSlashes(system.join(...parts)),
    relative: (from, to) => withSlashes(system.relative(from, to)),
    resolve: (...parts) => withSlashes(system.resolve(...parts)),
  };
}

export const { basename, dirname, join, relative, resolve, withSlashes } = localPaths(path);
