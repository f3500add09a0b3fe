// Asks before the only administrator ends her own access.

import { ask } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { confirm } from '../../../terminal/ask.ts';
import { isLastAdmin, type Lockout, lockoutText } from '../lockout.ts';
import type { PersonView } from '../people-api.ts';

export interface OwnChange {
  readonly name: string;
  readonly loss: Lockout | null;
  /** None of the present keys stays. */
  readonly replacesKeys: boolean;
  readonly yes: boolean;
}

/** Whether the person with this name sends the requests. With the token of a host, `user` is only the local account. */
export async function isCaller(cluster: Cluster, name: string): Promise<boolean> {
  if (name !== cluster.user) return false;
  const reply = await ask(cluster, 'GET /v1/session');
  return reply.ok && reply.value.name === name;
}

/** Throws unless the change is harmless or confirmed. */
export async function confirmOwnChange(
  people: readonly PersonView[],
  { name, loss, replacesKeys, yes }: OwnChange,
): Promise<void> {
  if (yes || !isLastAdmin(people, name, Date.now())) return;
  if (loss === null) {
    if (replacesKeys)
      await confirm(
        'You are the only administrator, and only the new key will log you in. Do you have its private key?',
      );
    return;
  }
  const first = 'Add another administrator first:  stellwerk users add NAME KEY.pub --role admin';
  process.stderr.write(`warning: ${lockoutText(loss)}.\n${first}\n`);
  await confirm('Continue anyway?');
}
