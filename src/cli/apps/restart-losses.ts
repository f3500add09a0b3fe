import { lossWarnings, writtenOf } from '../../apps/deployment/cluster/written.ts';
import type { AppAction } from '../../apps/model/api.ts';
import type { WrittenData } from '../../apps/storage/model/written.ts';
import type { Cluster } from '../../client/cluster.ts';
import { confirm } from '../../terminal/ask.ts';
import { warn } from '../../terminal/tell.ts';

type Consent = Pick<AppAction, 'discardFiles'>;

/**
 * Warns of the data that an action discards, and rejects without consent. `action` is the subject of a sentence.
 * Returns the consent for the scheduler, which also protects data that has appeared since.
 */
export async function confirmDiscard(
  app: string,
  lost: readonly WrittenData[],
  { action, question, yes }: { readonly action: string; readonly question: string; readonly yes: boolean },
): Promise<Consent> {
  warn(...lossWarnings(app, lost, action));
  if (lost.length > 0 && !yes) await confirm(question);
  return yes || lost.length > 0 ? { discardFiles: true } : {};
}

export async function confirmRestart(
  cluster: Pick<Cluster, 'get'>,
  app: string,
  isLost: (written: WrittenData) => boolean,
  yes: boolean,
): Promise<Consent> {
  const lost = (await writtenOf(cluster, app)).instances.filter(isLost);
  return confirmDiscard(app, lost, { action: 'The restart', question: 'Restart anyway?', yes });
}
