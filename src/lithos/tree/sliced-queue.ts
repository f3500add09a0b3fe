/**
 * Returns a function that runs tasks in order. They run at once until they have used `sliceMs` of this turn of the
 * event loop, and the rest wait for later turns.
 */
export function slicedQueue(sliceMs: number, nowMs: () => number): (task: () => void) => void {
  const tasks: (() => void)[] = [];
  let untilMs: number | null = null;

  function work(): void {
    if (tasks.length === 0) return;
    if (untilMs === null) {
      untilMs = nowMs() + sliceMs;
      setImmediate(() => {
        untilMs = null;
        work();
      });
    }
    while (tasks.length > 0 && nowMs() < untilMs) tasks.shift()?.();
  }

  return (task) => {
    tasks.push(task);
    work();
  };
}
