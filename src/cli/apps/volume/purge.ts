import { titleOf } from '../../../apps/deployment/cluster/volumes.ts';
import { exits } from '../../../client/exits.ts';
import { confirm } from '../../../terminal/ask.ts';
import type { Session } from '../../remote/session.ts';
import { discard } from './naming.ts';
import { oneVolume } from './requests.ts';
import type { ReplaceOptions } from './restore.ts';

/** Deletes the snapshots of a removed volume. They share their data, so deleting one frees little. */
export async function purge(session: Session, word: string, options: ReplaceOptions): Promise<number> {
  const { volume } = await oneVolume(session, word);
  const title = titleOf(volume);
  const removed = volume.snapshots.filter(({ removedAtMs }) => removedAtMs !== null);
  if (removed.length === 0) throw new Error(`${title} is not removed; --purge deletes only what a removal has left`);
  if (!options.yes)
    await confirm(`Delete all ${removed.length} snapshots of the removed volume ${title}? This cannot be undone.`);
  // The oldest first, so that the removal can still be undone after an interruption.
  for (const { id } of removed) {
    await discard(session, title, id, { ...options, yes: true }).catch(async (error: unknown) => {
      // It may have expired meanwhile.
      if ((await oneVolume(session, title)).volume.snapshots.some((each) => each.id === id)) throw error;
    });
  }
  return exits.fine;
}
