import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createScanner, SeriesKind } from '../../src/native/scanner.ts';

/**
 * Files of /proc and /sys of several kernels (scripts/record-machine.mjs), and the metrics that a scan must find in them:
 * NAME.txt. `npx vitest run -u` writes these again; compare new values with the recorded files by hand.
 */
const folder = join(import.meta.dirname, 'recorded');

function scanned(machine: string): string {
  const root = join(folder, machine);
  const scanner = createScanner({ procRoot: join(root, 'proc'), sysRoot: join(root, 'sys') });
  scanner.scanOnce();
  const { unsigned, signed, float, fresh } = scanner.snapshot();
  const lines: string[] = [];
  for (const { id, kind, labels } of scanner.keysSince(0)) {
    if (fresh[id] !== 1) continue;
    const { metric, ...others } = labels;
    // The number of open files is the size of a folder in /proc, which a copy does not have.
    if (metric === 'processes.num_fds') continue;
    const values = kind === SeriesKind.counter ? unsigned : kind === SeriesKind.float ? float : signed;
    const where = Object.entries(others).map(([name, value]) => ` ${name}=${value}`);
    lines.push(`${metric}${where.join('')}: ${values[id]}`);
  }
  return `${lines.sort().join('\n')}\n`;
}

describe('the metrics of a recorded machine are right', () => {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    it(entry.name, async () => {
      await expect(scanned(entry.name)).toMatchFileSnapshot(join(folder, `${entry.name}.txt`));
    });
  }
});
