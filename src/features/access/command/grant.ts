import type { AgentClient } from '../../../client/agent.ts';
import { call } from '../../../client/call.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import type { Signed } from '../../../ssh/signature.ts';
import { findSigner } from '../../../sync/push/signer.ts';
import { grantText, readGrant } from '../../../sync/trust/grant.ts';
import { type Rights, uploadPaths } from '../people-api.ts';

export interface SignedGrants {
  readonly grants: readonly Signed[];
  /** Where they are valid. Null: they allow no upload. */
  readonly note: string | null;
}

/**
 * Signs the right of a person's ssh keys to upload. Placers accept it if the signing key is in master.key or in the
 * share's `grant-keys`. Without keys, the result is a revocation.
 */
export async function signGrants(
  agent: AgentClient,
  name: string,
  rights: Rights | null,
  keys: readonly string[],
  identity: string | undefined,
): Promise<SignedGrants> {
  const paths = rights === null || keys.length === 0 ? [] : uploadPaths(rights);
  const greeting = await call(agent, 'GET /v1/sync/ticket');
  const common = { cluster: greeting.cluster, name, paths, time: Date.now(), expires: rights?.expires };
  const sign = findSigner(identity, process.env);
  const grants = (keys.length === 0 ? [''] : keys).map((holder) => {
    const grant = readGrant(sign(grantText({ ...common, holder })));
    if (grant === null) throw new Error(`these paths cannot be granted: ${paths.join(', ')}`);
    return grant;
  });
  const note = `${name} may upload below ${paths.join(', ')} wherever hosts trust the key ${fingerprintOf(grants[0]?.key ?? '')}.`;
  return { grants: grants.map(({ signed }) => signed), note: paths.length === 0 ? null : note };
}
