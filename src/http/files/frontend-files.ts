import { closeSync, constants, fstatSync, openSync, readFileSync, realpathSync } from 'node:fs';
import { extname, join, sep } from 'node:path';
import {
  contentTypes,
  fileReply,
  type StaticAsked,
  type StaticFiles,
  type StaticReply,
  staticFiles,
  variant,
} from './static-files.ts';

export interface FrontendOptions {
  /** Folder of the built-in UI. */
  readonly builtIn: string;
  /** Folder with the operator's front-ends, one in each subfolder. It is read at each request. */
  readonly folder: string;
  /** The front-end that answers all other paths: a name in `folder`, or `builtInName`. */
  readonly defaultName: string;
}

export const builtInName = 'common';
/** Folders of a front-end from which files are served. All other paths return its page. */
const kinds: ReadonlySet<string> = new Set(['js', 'css', 'fonts', 'img', 'files']);
/** A name without separators and without a leading dot, so that it cannot lead to another folder. */
const segmentPattern = /^[A-Za-z0-9_][\w.@-]*$/;
const maxBytes = 16 * 1024 * 1024;

/**
 * Serves front-ends in addition to the built-in one. `/~NAME/(js|css|fonts|img|files)/…` is that file of NAME, any
 * other `/~NAME/…` is its index.html, and `/common/…` belongs to the built-in one. Files that the built-in one lacks are
 * taken from the operator's folder `common`, where the original's page has its files. Symbolic links cannot lead out of
 * a front-end's folder. Throws if the default front-end has no page.
 */
export function frontendFiles({ builtIn, folder, defaultName }: FrontendOptions): StaticFiles {
  const common = staticFiles(builtIn);
  if (
    defaultName !== builtInName &&
    (!segmentPattern.test(defaultName) || readBelow(join(folder, defaultName), ['index.html']) === null)
  ) {
    throw new Error(`--default-frontend ${defaultName}: ${join(folder, defaultName)} has no index.html`);
  }

  const own = (name: string, parts: readonly string[], asked: StaticAsked): StaticReply | null => {
    if (!segmentPattern.test(name)) return null;
    const [kind = ''] = parts;
    const wanted = kinds.has(kind) ? parts : ['index.html'];
    if (!wanted.every((part) => segmentPattern.test(part))) return null;
    const bytes = readBelow(join(folder, name), wanted);
    const contentType = contentTypes[extname(wanted.at(-1) ?? '')] ?? 'application/octet-stream';
    if (bytes === null) return null;
    const file = { contentType, cacheControl: 'no-cache', variants: { identity: variant(bytes, '') } };
    return fileReply(file, asked);
  };

  return {
    loginPage: common.loginPage,
    isPublic(path) {
      const [first = '', kind = ''] = path.slice(1).split('/').map(decoded);
      if (first === `~${builtInName}` || first === builtInName) {
        return !kinds.has(kind ?? '') || common.has(path.slice(first.length + 1));
      }
      return !first?.startsWith('~') && (defaultName === builtInName || common.has(path));
    },
    serve(path, asked) {
      const segments = path.slice(1).split('/').map(decoded);
      const [first = '', ...rest] = segments;
      if (first === null || rest.includes(null)) return null;
      const parts = rest as readonly string[];
      if (first === `~${builtInName}` || first === builtInName) {
        const inner = `/${parts.join('/')}`;
        const ours = common.has(inner) || !kinds.has(parts[0] ?? '') ? null : own(builtInName, parts, asked);
        return ours ?? common.serve(inner, asked);
      }
      if (first?.startsWith('~')) return own(first.slice(1), parts, asked);
      if (defaultName === builtInName || common.has(path)) return common.serve(path, asked);
      return extname(path) === '' ? own(defaultName, [], asked) : null;
    },
    has: (path) => common.has(path),
  };
}

function decoded(segment: string): string | null {
  try {
    return decodeURIComponent(segment);
  } catch {
    return null;
  }
}

/** Returns null if the file does not exist, or if a symbolic link leads elsewhere. */
function readBelow(root: string, parts: readonly string[]): Buffer | null {
  try {
    const real = realpathSync(root);
    const file = realpathSync(join(real, ...parts));
    if (!file.startsWith(real + sep)) return null;
    // Non-blocking, because opening a named pipe would otherwise wait for a writer.
    const fd = openSync(file, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const stat = fstatSync(fd);
      return stat.isFile() && stat.size <= maxBytes ? readFileSync(fd) : null;
    } finally {
      closeSync(fd);
    }
  } catch {
    return null;
  }
}
