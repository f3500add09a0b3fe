// The end of a command does not cancel what it has asked the cluster for, so Ctrl-C says what continues.
import { writeSync } from 'node:fs';
import { plainText } from '../../terminal/plain.ts';

const signals = ['SIGINT', 'SIGTERM'] as const;

let message: string | null = null;
let isCommand = false;

/** `sayOnInterrupt` has an effect only while such a function runs. */
export async function withInterruptMessage<T>(run: () => Promise<T>): Promise<T> {
  isCommand = true;
  try {
    return await run();
  } finally {
    sayOnInterrupt(null);
    isCommand = false;
  }
}

/** Sets the message for SIGINT and SIGTERM, and returns the previous one. The signal still ends the process. */
export function sayOnInterrupt(text: string | null): string | null {
  if (!isCommand) return null;
  const previous = message;
  message = text;
  for (const signal of signals) {
    if (previous === null && text !== null) process.on(signal, interrupted);
    if (previous !== null && text === null) process.off(signal, interrupted);
  }
  return previous;
}

function interrupted(signal: NodeJS.Signals): void {
  const text = sayOnInterrupt(null);
  try {
    writeSync(2, plainText([...(process.stderr.isTTY ? [''] : []), `Interrupted. ${text}`]));
  } catch {
    // Ctrl-C has also ended the reader of a pipe.
  }
  if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
}
