import { formatBytes } from '../../../base/quantities.ts';
import type { WrittenData } from './written.ts';

const mostNamed = 10;

/** `web.0 has written 3 files (12 KiB) to /var/lib/board` */
export function writtenText({ name, host, folders }: WrittenData): string {
  const parts = folders
    .slice(0, mostNamed)
    .map(({ path, files, bytes }) => `${path} (${files} ${files === 1 ? 'file' : 'files'}, ${formatBytes(bytes)})`);
  if (folders.length > mostNamed) parts.push(`and ${folders.length - mostNamed} more`);
  return `${name} on ${host} has written what looks like data outside its volumes${parts.length === 0 ? '' : `: ${parts.join(', ')}`}`;
}
