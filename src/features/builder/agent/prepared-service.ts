import { errorText } from '../../../base/error-text.ts';
import type { Task, TaskEnd, TaskOrder, TaskService } from '../task.ts';

/** Starts each task after `prepare`. A task fails with it. */
export function preparedService(service: TaskService, prepare: (order: TaskOrder) => Promise<void>): TaskService {
  return {
    lack: (program, limits) => service.lack(program, limits),
    start(order, listener) {
      let isStopped = false;
      const unstarted = (cause: TaskEnd['cause'], text: string): Task => ({
        ...{ send: async () => {}, stop() {} },
        ended: Promise.resolve({ exit: null, cause, text }),
      });
      const task = prepare(order).then(
        () => (isStopped ? unstarted('cancelled', 'the build was cancelled') : service.start(order, listener)),
        (error: unknown) =>
          unstarted('unavailable', `the former cache of ${order.app} cannot be deleted: ${errorText(error)}`),
      );
      return {
        send: async (line) => (await task).send(line),
        stop() {
          isStopped = true;
          void task.then((each) => each.stop());
        },
        ended: task.then(({ ended }) => ended),
      };
    },
  };
}
