import { readStatement, type StatementOf } from './statement.ts';
import { formatNames, grantFields } from './stored.ts';

const format = formatNames.grant;

/**
 * What `stellwerk users add NAME KEY` signs with a master key. Only the newest grants of a name count. A person with
 * several keys has one for each, all with the same time. A grant without paths allows no upload.
 */
export type Grant = StatementOf<typeof grantFields>;

export function grantText({ cluster, name, holder, paths, time, expires }: Omit<Grant, 'signed' | 'key'>): string {
  return `${JSON.stringify({ format, cluster, name, holder, paths, time, expires })}\n`;
}

/** Does not verify the signature. Null: the grant is malformed. */
export function readGrant(value: unknown): Grant | null {
  return readStatement(value, grantFields);
}
