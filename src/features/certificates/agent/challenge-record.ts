// Sets the record of a DNS-01 challenge through a provider of `ingress dns`.
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import type { Texts } from '../../ingress/dns/provider.ts';
import type { DnsChallenge } from './lego.ts';
import { awaitRecord, challengeName } from './propagation.ts';

/** Runs `validate` while the record exists. Other values of the name stay, because another site may be ordering too. */
export async function withChallengeRecord(
  { domain, token, account, provider, signal, onLeftover }: Omit<DnsChallenge, 'variables' | 'workDir'>,
  texts: Texts,
  validate: () => Promise<void>,
): Promise<void> {
  const { resolvers, propagationMs } = provider;
  const value = createHash('sha256').update(`${token}.${account.thumbprint}`).digest('base64url');
  const name = await challengeName(domain, resolvers);
  let isAdded = false;
  try {
    await texts.addText(name, value);
    isAdded = true;
    await (propagationMs === null
      ? awaitRecord({ name, value, resolvers, signal })
      : sleep(propagationMs, undefined, { signal }));
    await validate();
  } finally {
    // A request that has timed out may still have added the record.
    await texts.removeText(name, value).catch((error: unknown) => {
      if (isAdded) onLeftover(`${name}: ${errorText(error)}`);
    });
  }
}
