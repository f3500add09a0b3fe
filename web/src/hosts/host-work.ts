import { reportedWork } from '../../../src/agent/drain/model/work.ts';
import type { Progress } from '../actions/action.ts';
import { get, watch } from '../actions/requests.ts';

/** The default of `stellwerk hosts drain`. */
export const deadlineMs = 5 * 60_000;
/** A busy host may miss a request, and the scheduler needs a round to react. */
const doubtMs = 5_000;

export type HostWork = Awaited<ReturnType<typeof hostWork>>;

export async function hostWork(host: string) {
  const [{ apps }, overview, drained] = await Promise.all([
    get('GET /v1/apps'),
    get('GET /v1/overview'),
    get('GET /v1/drained'),
  ]);
  const node = overview.nodes.find(({ hostname }) => hostname === host);
  return { apps, overview, drained, work: reportedWork(host, node, apps) };
}

export interface Pending {
  readonly text: string;
  /** Whether waiting can help. */
  readonly isAwaited: boolean;
}

/** Shows what is pending until nothing is, waiting cannot help, or the deadline passes. Returns the last value. */
export function settle<T>(
  progress: Progress,
  look: () => Promise<T>,
  pendingIn: (value: T) => readonly Pending[],
): Promise<T> {
  const startMs = performance.now();
  let hopeMs = startMs;
  const step = async (): Promise<T | null> => {
    const value = await look();
    const [pending, nowMs] = [pendingIn(value), performance.now()];
    if (pending.some(({ isAwaited }) => isAwaited)) hopeMs = nowMs;
    const isOver = pending.length === 0 || nowMs - hopeMs > doubtMs || nowMs - startMs >= deadlineMs;
    progress.detail(isOver ? [] : pending.map(({ text }) => text));
    return isOver ? value : null;
  };
  return watch(progress, step, deadlineMs);
}
