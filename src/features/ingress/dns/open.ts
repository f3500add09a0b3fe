// Loads the code of a DNS provider when a cluster uses it.

import { join } from 'node:path';
import pLimit from 'p-limit';
import { keyFileOf } from '../../../apps/setup/keys.ts';
import { redactCredentials } from '../../../base/credentials.ts';
import { errorText } from '../../../base/error-text.ts';
import { shortened } from '../../../base/shortened.ts';
import { ingressCredentials, type ProviderCode } from '../api.ts';
import { checkedVariables, secretsIn, type Variables } from './credentials.ts';
import type { OpenProvider, Texts, Zones } from './provider.ts';

/** Each call of a hook is a process in the cgroup of the agent. */
const maxCalls = 8;

export function dnsHookOf(configDir: string): string {
  return join(configDir, 'dns-hook');
}

export function providerOpener(configDir: string): OpenProvider {
  return async ({ code, sealed }) => {
    const { openCredentials } = await import('../../../apps/model/credentials.ts');
    return openZones(
      code,
      variablesIn(openCredentials(ingressCredentials, sealed, keyFileOf(configDir, 'secrets'))),
      configDir,
    );
  };
}

/** A hook may need none. */
export function variablesIn(text: string): Variables {
  return text === '{}' ? {} : checkedVariables(text);
}

/** Its errors contain no credentials. */
export async function openZones(code: ProviderCode, variables: Variables, configDir: string): Promise<Zones & Texts> {
  const zones = await {
    rfc2136: async () => (await import('./rfc2136.ts')).rfc2136Zones(variables),
    cloudflare: async () => (await import('./cloudflare.ts')).cloudflareZones(variables),
    hook: async () => (await import('./hook.ts')).hookZones(dnsHookOf(configDir), variables),
  }[code]();
  // The name of a TSIG key is no secret, and often a part of the domain.
  const { RFC2136_TSIG_KEY: _, ...hidden } = variables;
  const redact = (error: unknown): never => {
    throw new Error(shortened(redactCredentials(errorText(error), secretsIn(hidden)), 400));
  };
  const limit = pLimit(maxCalls);
  return {
    read: (name) => limit(() => zones.read(name)).catch(redact),
    write: (name, change) => limit(() => zones.write(name, change)).catch(redact),
    addText: (name, value) => limit(() => zones.addText(name, value)).catch(redact),
    removeText: (name, value) => limit(() => zones.removeText(name, value)).catch(redact),
  };
}
