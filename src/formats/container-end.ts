// The end of a container, in the journal of the tree, in the record of a Job, and in the status of a tree.
import { isObject } from '../base/json.ts';

const interruptedText = 'interrupted before its result was recorded, for example by a restart of the host';

/** Up to version 0.5.0, a failure has only a message. */
export function presentEnd<End>(stored: End): End {
  if (!isObject(stored) || !isObject(stored.failure) || stored.failure.code !== undefined) return stored;
  const code = codeOf(stored.failure.message);
  return code === undefined ? stored : { ...stored, failure: { ...stored.failure, code } };
}

function codeOf(message: unknown): string | undefined {
  if (message === interruptedText) return 'interrupted';
  const lacksMemory = typeof message === 'string' && /^limits do not hold: .*controller memory is not/.test(message);
  return lacksMemory ? 'no-memory-controller' : undefined;
}
