// A boot empties runtime-dir. With a copy of the table on disk, the host serves all apps before its agent has started.

import { join } from 'node:path';
import { repeater } from '../../base/repeater.ts';
import { writeDurably } from '../../base/replace-file.ts';
import type { DoorTable } from './api.ts';
import { bootDoorsFile } from './stored.ts';

export interface BootTable {
  read(): DoorTable | null;
  /** Writes in the background. */
  keep(table: DoorTable): void;
}

export function bootTableFile(processesDir: string): string {
  return join(processesDir, '.doors.json');
}

export function bootTable(processesDir: string, warn: (message: string) => void): BootTable {
  const file = bootTableFile(processesDir);
  let wanted: DoorTable | null = null;
  const writer = repeater(
    async () => {
      // The hosts that are down now may be up after the boot.
      if (wanted !== null)
        await writeDurably(file, bootDoorsFile.text({ ...wanted, version: 'boot', lost: [] }), 0o600);
      return null;
    },
    (problem) => warn(`after a boot, the doors will wait for the agent: ${problem}`),
  );
  return {
    read: () => bootDoorsFile.read(file, warn),
    keep(table) {
      wanted = table;
      writer.wake();
    },
  };
}
