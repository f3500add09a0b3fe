import { fingerprintOf, keyType } from '../../ssh/public-key.ts';
import { storedKey } from '../../ssh/signing-key.ts';

/** The answer to GET /v1/sync/ticket. */
export interface Greeting {
  readonly cluster: string;
  /** The kinds of keys that all nodes can verify. */
  readonly keyTypes?: readonly string[];
  /** For `?as=NAME` from the host itself: the fingerprint of the key with which this person logs in and signs, if there is only one. */
  readonly signer?: string;
}

/** Why the cluster cannot verify signatures of this key, or null. */
export function keyTypeProblem(key: string, { keyTypes = [keyType] }: Greeting): string | null {
  const type = storedKey(key)?.type ?? '';
  if (keyTypes.includes(type)) return null;
  return `the key ${fingerprintOf(key)} has the type ${type}, but the cluster has hosts with version 0.2.0, which verify only ${keyType}. Upgrade all hosts, or use an Ed25519 key`;
}
