// What /proc shows about the threads of a daemon (proc_pid_status(5)).
import { entriesOf } from '../../base/folder-entries.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import type { Thread } from './step.ts';

const states: Readonly<Record<string, Thread['state']>> = { S: 'asleep', T: 'stopped', t: 'stopped' };

/** Null if it has ended. The id of a main thread is the pid. */
export function readThread(id: number): Thread | null {
  const status = readIfThere(`/proc/${id}/status`) ?? '';
  const [, letter] = /^State:\s(\w)/m.exec(status) ?? [];
  if (letter === undefined || letter === 'Z') return null;
  const counts = [...status.matchAll(/_ctxt_switches:\s(\d+)/g)].map(([, count]) => Number(count));
  return { id, state: states[letter] ?? 'busy', switches: counts.reduce((sum, count) => sum + count, 0) };
}

export function threadIdsOf(pid: number): readonly number[] {
  return entriesOf(`/proc/${pid}/task`).map(({ name }) => Number(name));
}

/** Those of its main thread. Empty if it has ended. */
export function childrenOf(pid: number): readonly number[] {
  return readIfThere(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g)?.map(Number) ?? [];
}

export function busyDescendantsOf(pid: number): readonly number[] {
  return childrenOf(pid).flatMap((child) => (readThread(child)?.state === 'busy' ? child : busyDescendantsOf(child)));
}
