import { Script } from 'node:vm';

// Node.js offers V8's interruption only for scripts, and a script finds its work only through a global.
const slot = Symbol.for('stellwerk.limitedWork');
const script = new Script(`globalThis[Symbol.for('${slot.description}')]()`);
const globals = globalThis as { [slot]?: (() => unknown) | undefined };

/** Returns null if `work` was interrupted after `limitMs`. Its `catch` and `finally` blocks have not run then. */
export function withTimeLimit<Result>(limitMs: number, work: () => Result): Result | null {
  globals[slot] = work;
  try {
    return script.runInThisContext({ timeout: Math.max(1, Math.ceil(limitMs)), displayErrors: false }) as Result;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return null;
    throw error;
  } finally {
    globals[slot] = undefined;
  }
}
