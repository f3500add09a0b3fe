// A statement that the tickets which any host has accepted stay valid, also when their key may no longer upload. Without
// it, a host that joins or returns would refuse the releases of a person who has left.
//
// The agent signs it with deploy.key and presents it with the grants. It gains nothing by that, because this key may
// sign any ticket for the same shares.
import { readStatement, type Statement } from './statement.ts';
import { acceptanceFields, formatNames } from './stored.ts';

/** It has no time, so it is the same at each start. */
export function acceptanceText(cluster: string): string {
  return `${JSON.stringify({ format: formatNames.acceptance, cluster, time: 0 })}\n`;
}

/** Does not verify the signature. */
export function readAcceptance(value: unknown): Statement | null {
  return readStatement(value, acceptanceFields);
}
