import type { Cluster } from '../../../client/cluster.ts';
import type { AppView, SecretsView } from '../../model/api.ts';
import type { Release } from '../../model/release.ts';
import { formerSecrets } from '../../model/secret-release.ts';
import type { Report } from '../report.ts';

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
  for (const { name, isRemoved } of formerSecrets(kept, release, known))
    report.warn(
      isRemoved
        ? `r${kept.number} has the secret ${name}, which was removed. To take it from the serving release:  stellwerk secrets remove ${app} ${name}`
        : `r${kept.number} has a former value of the secret ${name}. The next deployment from the project gets the present one. To keep this code, set it again:  stellwerk secrets set ${app} ${name}`,
    );
}
