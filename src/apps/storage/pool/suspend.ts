// Keeps containers stopped, so that volumes without snapshots can be read in one state.
import { PassThrough, type Readable } from 'node:stream';
import { errorText } from '../../../base/error-text.ts';
import type { Context } from './context.ts';
import { forbidStarts, unlock } from './live.ts';

/** The suspension lasts until the returned stream is destroyed. */
export async function suspend(
  context: Context,
  volumes: readonly string[],
  containers: readonly string[],
): Promise<Readable> {
  const { host, suspensions } = context;
  const [ended, locked] = [new AbortController(), [] as string[]];
  const end = (): void => {
    ended.abort();
    for (const volume of locked) {
      suspensions.delete(volume);
      try {
        unlock(context.live(volume));
      } catch (error) {
        host.log(`${volume} stays locked: ${errorText(error)}`);
      }
    }
    // Their refused starts have lengthened the pause before the next one.
    host.startWaiting(containers).catch((error) => host.log(`${containers.join(', ')}: ${errorText(error)}`));
  };
  try {
    for (const volume of volumes) {
      await context.inTurn(volume, () => forbidStarts(context, volume));
      locked.push(volume);
      suspensions.set(volume, ended.signal);
    }
    await host.restart(containers);
  } catch (error) {
    end();
    throw error;
  }
  return new PassThrough().on('close', end);
}
