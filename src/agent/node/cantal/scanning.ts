import { version } from '../../../base/version.ts';
import { startCantal } from '../../../cantal/shell.ts';
import { createScanner } from '../../../native/scanner.ts';
import type { Stops } from '../../daemon.ts';
import type { CantalPartOptions } from './options.ts';

export type Scanning = ReturnType<typeof startScanning>;

/** Starts the scan thread, and the history in memory and on disk. */
export function startScanning(options: CantalPartOptions, { stops, warn, fatal }: Stops) {
  const { interval, keepHistory, procRoot, sysRoot } = options;
  const scanner = createScanner({
    intervalMs: interval,
    keepHistoryMs: keepHistory,
    maxSeries: options.maxMetrics,
    processMetrics: options.processMetrics,
    perCpu: options.perCpuMetrics,
    pressureAverages: options.pressureAverages,
    procRoot,
    sysRoot,
  });
  const archive = options.historyDir === null || options.archiveSize === 0 ? undefined : { folder: options.historyDir };
  const cantal = startCantal({
    scanner,
    intervalMs: interval,
    version,
    procRoot,
    ...(options.historyDir === null
      ? {}
      : {
          store: {
            folder: options.historyDir,
            keepHistoryMs: keepHistory,
            ended: (error: Error) => fatal('storage', error),
          },
        }),
    archive: archive && { ...archive, maxBytes: options.archiveSize },
    recordsConsumers: true,
    onControlLoop: true,
    log: warn,
  });
  stops.push(() => cantal.stop());

  let isScanned = false;
  stops.push(
    cantal.onScan(() => {
      isScanned = true;
    }),
  );
  const notReady = (): string | null => {
    if (!isScanned) return 'no scan has ended yet';
    return cantal.healthy() ? null : 'scans have stopped';
  };

  return { scanner, cantal, archive, notReady };
}
