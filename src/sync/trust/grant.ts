import { isImagePath } from '../image/path.ts';
import { readStatement, type Statement } from './statement.ts';

const format = 'stellwerk-grant 1';

/** What `stellwerk allow NAME KEY` signs with a master key. A grant without paths revokes the earlier ones. */
export interface Grant extends Statement {
  readonly name: string;
  /** The person's public key. */
  readonly holder: string;
  /** The person may upload at and below these paths. */
  readonly paths: readonly string[];
}

export function grantText({ cluster, name, holder, paths, time }: Omit<Grant, 'signed' | 'key'>): string {
  return `${JSON.stringify({ format, cluster, name, holder, paths, time })}\n`;
}

/** Does not verify the signature. Null: the grant is malformed. */
export function readGrant(value: unknown): Grant | null {
  const read = readStatement(value, format);
  if (read === null) return null;
  const [statement, { name, holder, paths }] = read;
  if (typeof name !== 'string' || typeof holder !== 'string' || !Array.isArray(paths)) return null;
  return paths.every((path) => path === '/' || isImagePath(path)) ? { ...statement, name, holder, paths } : null;
}
