import { readTextFile } from '../../../base/text-file.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { accepted } from '../../../client/agent.ts';
import type { Grant as Rights } from '../../../http/access/token.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import type { Signed } from '../../../ssh/signature.ts';
import { parseSigningKey } from '../../../ssh/signing-key.ts';
import { findSigner } from '../../../sync/push/signer.ts';
import { grantText, readGrant } from '../../../sync/trust/grant.ts';
import { type Greeting, keyTypeProblem } from '../../../sync/trust/greeting.ts';

/**
 * Signs the right of a person's ssh key to upload. Placers accept it if the signing key is in master.key or in the
 * share's `grant-keys`. `upload` is null for a revocation.
 */
export async function signGrant(
  agent: AgentClient,
  name: string,
  upload: (Rights & { readonly keyFile: string }) | null,
  identity: string | undefined,
): Promise<{ readonly signed: Signed; readonly note: string }> {
  const parsed = upload === null ? null : parseSigningKey(readTextFile(upload.keyFile));
  if (parsed !== null && 'problem' in parsed) throw new Error(`${upload?.keyFile}: ${parsed.problem}`);
  const paths = upload === null ? [] : pathsOf(upload);
  const greeting = accepted(await agent.get('/v1/sync/ticket')) as Greeting;
  const { cluster } = greeting;
  const holder = parsed?.text ?? '';
  const grant = readGrant(
    findSigner(identity, process.env)(grantText({ cluster, name, holder, paths, time: Date.now() })),
  );
  if (grant === null) throw new Error(`these paths cannot be granted: ${paths.join(', ')}`);
  const problem = (parsed && keyTypeProblem(holder, greeting)) ?? keyTypeProblem(grant.key, greeting);
  if (problem !== null) throw new Error(problem);
  return {
    signed: grant.signed,
    note: `${name} may upload below ${paths.join(', ')} in the shares that trust the key ${fingerprintOf(grant.key)}.`,
  };
}

function pathsOf({ role, schedulerRoles }: Rights): readonly string[] {
  if (role === 'view') throw new Error('the role view cannot upload; use --role act');
  if (role === 'admin') return ['/'];
  return ['/apps', '/releases'].flatMap((share) => schedulerRoles?.map((app) => `${share}/${app}`) ?? [share]);
}
