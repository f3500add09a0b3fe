// Keeps a copy of another host's disk from starting containers, the tunnel and floating addresses.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { Folders } from '../tree/boot-wait.ts';
import { copyAdvice, differenceOf, type Machine, readMachineRecord } from './record.ts';

export interface MachineGuard {
  /** Why this machine must not act as the host, or null. */
  doubt(): string | null;
  /** Calls the listener once, when the doubt ends. */
  onKnown(listener: () => void): void;
  close(): void;
}

export interface GuardOptions {
  readonly master: Folders;
  readonly warn: (line: string) => void;
  readonly machine: () => Machine;
  /** An interface may appear late in the boot, and `setup` removes the record. */
  readonly againMs: number;
}

/** A machine that is known stays so until the next boot, whatever happens to its addresses. */
export function machineGuard({ master, warn, machine, againMs }: GuardOptions): MachineGuard {
  const mark = join(master.runtimeDir, 'machine-known');
  const listeners: (() => void)[] = [];
  let doubt: string | null = null;
  let timer: NodeJS.Timeout | undefined;

  function look(): void {
    const record = readMachineRecord(master.processesDir, warn);
    doubt = record && differenceOf(record, machine());
    if (doubt !== null) {
      timer = setTimeout(look, againMs);
      return;
    }
    for (const listener of listeners.splice(0)) listener();
    try {
      replaceFile(mark, '', { durable: false });
    } catch {
      // The next tree looks again.
    }
  }

  if (!existsSync(mark)) look();
  if (doubt !== null) warn(`nothing starts, because ${doubt}. ${copyAdvice}`);
  return { doubt: () => doubt, onKnown: (listener) => void listeners.push(listener), close: () => clearTimeout(timer) };
}
