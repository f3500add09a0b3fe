import { join } from 'node:path';
import { taskFolders } from './task.ts';

/** For a task that runs without the service, as in tests. The service passes on no variable of the agent. */
export const taskRootVariable = 'STELLWERK_TASK_ROOT';

export function taskFolder(name: keyof typeof taskFolders): string {
  return join(process.env[taskRootVariable] ?? '/', taskFolders[name]);
}
