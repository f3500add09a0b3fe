import { loadMaster } from '../../lithos/config/master.ts';
import { bootStageOf } from '../../lithos/tree/boot-wait.ts';

/** Whether the tree still waits after the boot. Its files tell that before it answers, and the wait never begins again. */
export function bootWaitOf(lithosMaster: string): () => boolean {
  const loaded = loadMaster(lithosMaster);
  let isWaiting = true;
  return () => {
    isWaiting &&= loaded.kind !== 'refused' && bootStageOf(loaded.master) === 'waiting';
    return isWaiting;
  };
}
