import { closeSync, ftruncateSync, openSync, readFileSync, statSync, writeSync } from 'node:fs';
import { withGatewayResolvers } from '../doors/resolvers.ts';
import type { DesiredInstance, Preparation } from './desired.ts';

type FilePreparation = Preparation & { readonly kind: 'file' };

/** Content equivalent to the host's defaults if these files are missing, as on a minimal Debian. */
const withoutFile: Readonly<Record<string, string>> = {
  '/etc/hosts': '127.0.0.1 localhost\n::1 localhost\n',
  '/etc/resolv.conf': '',
};

/** Returns the content of a container's file: a copy of the host's file plus the container's own lines. */
export function contentOf({ copyFrom, append, viaGateway }: FilePreparation): string {
  const copied = copyFrom === null ? '' : readHostFile(copyFrom);
  if (viaGateway) return withGatewayResolvers(copied);
  return copied + (copied === '' || copied.endsWith('\n') ? '' : '\n') + append;
}

function readHostFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const instead = withoutFile[path];
    if (instead === undefined || (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return instead;
  }
}

/**
 * Updates the copies of host files that running containers have mounted, such as resolv.conf after a network change.
 * Call it periodically. It reads files only if their originals have changed.
 */
export function fileFollower(): (running: readonly Pick<DesiredInstance, 'preparations'>[]) => void {
  let seen: ReadonlyMap<string, string> = new Map();
  return (running) => {
    const copies = running.flatMap(({ preparations }) =>
      preparations.filter((each): each is FilePreparation => each.kind === 'file' && each.copyFrom !== null),
    );
    const sources = new Set(copies.map(({ copyFrom }) => copyFrom ?? ''));
    const now = new Map([...sources].map((source) => [source, identityOf(source)] as const));
    const before = seen;
    seen = now;
    for (const copy of copies) {
      const source = copy.copyFrom ?? '';
      // A file that is being replaced will exist again at the next check.
      if (now.get(source) !== '' && now.get(source) !== before.get(source)) update(copy);
    }
  };
}

function identityOf(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats === undefined ? '' : `${stats.dev}:${stats.ino}:${stats.size}:${stats.mtimeMs}`;
}

/** Writes in place, because the container's mount refers to the inode and not to the name. */
function update(copy: FilePreparation): void {
  try {
    const text = contentOf(copy);
    if (readFileSync(copy.path, 'utf8') === text) return;
    const fd = openSync(copy.path, 'r+');
    try {
      ftruncateSync(fd, writeSync(fd, text, 0));
    } finally {
      closeSync(fd);
    }
  } catch {
    // The container has just exited, or the original is gone. The next start recreates the file.
  }
}
