import { isImagePath } from '../image/path.ts';
import { isCount, readStatement, type Statement } from './statement.ts';

const format = 'stellwerk-grant 1';

/**
 * What `stellwerk users add NAME KEY` signs with a master key. Only the newest grants of a name count. A person with
 * several keys has one for each, all with the same time. A grant without paths allows no upload.
 */
export interface Grant extends Statement {
  readonly name: string;
  /** The person's public key. */
  readonly holder: string;
  /** The person may upload at and below these paths. */
  readonly paths: readonly string[];
  /** No upload begins from this time on. */
  readonly expires?: number | undefined;
}

export function grantText({ cluster, name, holder, paths, time, expires }: Omit<Grant, 'signed' | 'key'>): string {
  return `${JSON.stringify({ format, cluster, name, holder, paths, time, expires })}\n`;
}

/** Does not verify the signature. Null: the grant is malformed. */
export function readGrant(value: unknown): Grant | null {
  const read = readStatement(value, format);
  if (read === null) return null;
  const [statement, { name, holder, paths, expires }] = read;
  if (typeof name !== 'string' || typeof holder !== 'string' || !Array.isArray(paths)) return null;
  if (!paths.every((path) => path === '/' || isImagePath(path))) return null;
  return { ...statement, name, holder, paths, ...(isCount(expires) && { expires }) };
}
