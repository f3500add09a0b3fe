import { lossWarnings, writtenOf } from '../../apps/deployment/cluster/written.ts';
import type { WrittenData } from '../../apps/storage/model/written.ts';
import type { Cluster } from '../../client/cluster.ts';
import { confirm } from '../../terminal/ask.ts';
import { warn } from '../../terminal/tell.ts';

/** Warns of the data that an action discards, and rejects without consent. `action` is the subject of a sentence. */
export async function confirmDiscard(
  app: string,
  lost: readonly WrittenData[],
  { action, question, yes }: { readonly action: string; readonly question: string; readonly yes: boolean },
): Promise<void> {
  warn(...lossWarnings(app, lost, action));
  if (lost.length > 0 && !yes) await confirm(question);
}

export async function confirmRestart(
  cluster: Pick<Cluster, 'get'>,
  app: string,
  isLost: (written: WrittenData) => boolean,
  yes: boolean,
): Promise<void> {
  const lost = (await writtenOf(cluster, app)).instances.filter(isLost);
  await confirmDiscard(app, lost, { action: 'The restart', question: 'Restart anyway?', yes });
}
