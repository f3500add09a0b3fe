// The end of a command does not cancel what it has asked the cluster for, so Ctrl-C says what continues.
import { writeSync } from 'node:fs';
import { plainText } from '../../terminal/plain.ts';

const signals = ['SIGINT', 'SIGTERM'] as const;

let message: string | null = null;
let isCommand = false;
let isFixed = false;

/** The other functions have an effect only while such a function runs. */
export async function withInterruptMessage<T>(run: () => Promise<T>): Promise<T> {
  isCommand = true;
  try {
    return await run();
  } finally {
    setMessage(null);
    isCommand = false;
  }
}

/** Sets the message for SIGINT and SIGTERM, and returns the previous one. The signal still ends the process. */
export function sayOnInterrupt(text: string | null): string | null {
  return isFixed ? message : setMessage(text);
}

/** For work with several steps, which the cluster does not complete by itself. Its steps cannot change the message. */
export async function inSteps<T>(text: string, run: () => Promise<T>): Promise<T> {
  const [previous, wasFixed] = [setMessage(text), isFixed];
  isFixed = true;
  try {
    return await run();
  } finally {
    isFixed = wasFixed;
    if (wasFixed) setMessage(previous);
  }
}

export const partlyDoneText = 'Only a part may be done. To complete it, repeat the command.';

function setMessage(text: string | null): string | null {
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
  const text = setMessage(null);
  try {
    writeSync(2, plainText([...(process.stderr.isTTY ? [''] : []), `Interrupted. ${text}`]));
  } catch {
    // Ctrl-C has also ended the reader of a pipe.
  }
  if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
}
