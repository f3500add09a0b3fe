import { randomUUID } from 'node:crypto';

/**
 * The temporary name of an incomplete file. It cannot use the pid, because concurrent builders have the same pid in
 * separate namespaces.
 */
export function partName(file: string): string {
  return `${file}.${randomUUID()}.part`;
}
