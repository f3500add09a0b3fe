import { formatBytes } from '../../../base/quantities.ts';
import type { WrittenData } from './written.ts';

/** `web.0 has written 3 files (12 KiB) to /var/lib/board` */
export function writtenText({ name, host, folders }: WrittenData): string {
  const parts = folders.map(
    ({ path, files, bytes }) => `${path} (${files} ${files === 1 ? 'file' : 'files'}, ${formatBytes(bytes)})`,
  );
  return `${name} on ${host} has written what looks like data outside its volumes${parts.length === 0 ? '' : `: ${parts.join(', ')}`}`;
}
