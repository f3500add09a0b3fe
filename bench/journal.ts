import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startJournal } from '../src/cantal/journal.ts';
import { createScanner } from '../src/native/scanner.ts';
import { type BenchRow, benchRow } from './row.ts';

/** A minute at intervals of 2 s, the time between two snapshots. */
const scans = 30;

/**
 * The cost of the journal, which preserves the last scans if the agent is killed: its size and processor time for each
 * scan of this host, compared with the snapshot once a minute and with the scan itself.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  try {
    const without = await minute(null);
    const { series, snapshotBytes, cpuMs } = await minute(folder);
    const bytes = statSync(join(folder, 'current.journal')).size;
    const back = createScanner();
    const restored = back.restoreJournal(readFileSync(join(folder, 'current.journal')), Date.now());
    if (restored.scans !== scans) throw new Error(`${restored.scans} of ${scans} scans are in the journal`);
    return [
      benchRow(
        {
          bench: 'journal',
          figure: `bytes of a minute's journal, ${series} series`,
          unit: 'KiB',
          value: bytes / 1024,
          peer: "that minute's snapshot",
          peerValue: snapshotBytes / 1024,
        },
        { maxRatio: 1 },
      ),
      benchRow({
        bench: 'journal',
        figure: 'CPU of a scan with its journal on disk',
        unit: 'ms',
        value: cpuMs,
        peer: 'without',
        peerValue: without.cpuMs,
      }),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function minute(folder: string | null) {
  const scanner = createScanner();
  const journal =
    folder === null ? null : startJournal({ scanner, folder, log: (line) => process.stderr.write(`${line}\n`) });
  let cpuUs = 0;
  for (let scan = 0; scan < scans; scan++) {
    const before = process.cpuUsage();
    scanner.scanOnce();
    await journal?.write();
    const { user, system } = process.cpuUsage(before);
    cpuUs += user + system;
  }
  await journal?.stop(false);
  return {
    series: scanner.health().series,
    // With a limit of 0 bytes, the snapshot is only measured.
    snapshotBytes: (await scanner.saveHistory(-1, 0)).size,
    cpuMs: cpuUs / scans / 1000,
  };
}
