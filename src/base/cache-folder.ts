import { homedir } from 'node:os';
import { join } from 'node:path';

/** A folder of Stellwerk in the user's cache. */
export function cacheFolder(env: NodeJS.ProcessEnv, name: string): string {
  return join(env.XDG_CACHE_HOME || join(env.HOME || homedir(), '.cache'), 'stellwerk', name);
}
