// Keeps containers stopped, so that their volumes do not change.
import { PassThrough, type Readable } from 'node:stream';
import { errorText } from '../../../base/error-text.ts';
import type { SuspendRequest } from '../model/keeper-api.ts';
import type { Context } from './context.ts';
import { forbidStarts, unlock } from './live.ts';

/** The suspension lasts until the returned stream is destroyed. */
export async function suspend(
  context: Context,
  volumes: readonly string[],
  request: SuspendRequest,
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
    host.startWaiting(request).catch((error) => host.log(`${request.containers.join(', ')}: ${errorText(error)}`));
  };
  try {
    for (const volume of volumes) {
      await context.inTurn(volume, () => forbidStarts(context, volume));
      locked.push(volume);
      suspensions.set(volume, ended.signal);
    }
    await host.restart(request);
  } catch (error) {
    end();
    throw error;
  }
  return new PassThrough().on('close', end);
}
