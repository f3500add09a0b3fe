// A kept release has the secrets of its time, including a value that has since been replaced because it leaked.
import type { AppView, SecretsView } from '../../../apps/model/api.ts';
import type { Release } from '../../../apps/model/release.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { parseWire } from '../../../lithos/secrets/secret.ts';
import type { Report } from './report.ts';

/** Without `number`, it concerns the serving release. A failed request here is no error. */
export async function warnOfFormerSecrets(
  { app, cluster, report }: { readonly app: string; readonly cluster: Cluster; readonly report: Report },
  number?: number,
): Promise<void> {
  const read = async <T>(path: string): Promise<T | null> => {
    const reply = await cluster.get(`/v1/apps/${app}${path}`).catch(() => null);
    return reply?.status === 200 ? (reply.value as T) : null;
  };
  const view = await read<AppView>('');
  const kept = view?.releases.find((each) => each.number === (number ?? view.release));
  if (kept === undefined) return;
  const [release, known] = await Promise.all([
    read<Release>(`/releases/${kept.number}`),
    read<SecretsView>('/secrets'),
  ]);
  if (release === null || known === null) return;
  const { secrets, unverified = [] } = known;
  for (const [name, sealed] of Object.entries(release.secrets)) {
    const stored = secrets[name];
    if (stored === undefined && !unverified.includes(name))
      report.warn(
        `r${kept.number} has the secret ${name}, which was removed. To take it from the serving release:  stellwerk secrets remove ${app} ${name}`,
      );
    if (stored !== undefined && isReplaced(sealed, kept.at, stored))
      report.warn(
        `r${kept.number} has a former value of the secret ${name}. The next deployment from the project gets the present one. To keep this code, set it again:  stellwerk secrets set ${app} ${name}`,
      );
  }
}

function isReplaced(sealed: string, releaseMs: number, stored: SecretsView['secrets'][string]): boolean {
  const [old, now] = [parseWire(sealed), parseWire(stored.sealed)];
  if ('problem' in old || 'problem' in now) return sealed !== stored.sealed;
  // The salt of a hash follows from the key, so after `keys replace` only the time tells.
  return old.secretHash !== now.secretHash && (old.keyHash === now.keyHash || stored.at > releaseMs);
}
