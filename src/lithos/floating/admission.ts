// After a boot, the stored table may be that of a host which the other routers no longer know.
import { bootStageOf, type Folders, isRefused } from '../tree/boot-wait.ts';

/** Which addresses this host may compete for. `unanswered`: those at which no other machine answers. */
export type Admission = 'all' | 'unanswered' | 'none';

/** `doubt` is that of the machine. */
export function admissionOf(folders: Folders, doubt: string | null): Admission {
  if (doubt !== null || isRefused(folders)) return 'none';
  return bootStageOf(folders) === 'confirmed' ? 'all' : 'unanswered';
}
