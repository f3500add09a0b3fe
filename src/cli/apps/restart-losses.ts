import { lossWarnings, writtenOf } from '../../apps/deployment/cluster/written.ts';
import type { WrittenData } from '../../apps/storage/model/written.ts';
import type { Cluster } from '../../client/cluster.ts';
import { confirm } from '../../terminal/ask.ts';
import { warn } from '../../terminal/tell.ts';

/** Warns of the data that a restart discards. Rejects if the user then declines. */
export async function confirmRestart(
  cluster: Pick<Cluster, 'get'>,
  app: string,
  isLost: (written: WrittenData) => boolean,
  yes: boolean,
): Promise<void> {
  const lost = (await writtenOf(cluster, app)).instances.filter(isLost);
  warn(...lossWarnings(app, lost, 'The restart'));
  if (lost.length > 0 && !yes) await confirm('Restart anyway?');
}
