import { join } from 'node:path';
import { createScanner, type ScannerOptions } from '../../src/native/scanner.ts';

/**
 * A scanner keeps the files of all cgroups open until it is collected. Beside booted hosts, three scanners would use up
 * the descriptors of the process. This one reads the live /proc, but a recorded /sys.
 */
export function smallScanner(options: Partial<ScannerOptions> = {}) {
  return createScanner({ sysRoot: join(import.meta.dirname, 'recorded/linux-6.18/sys'), ...options });
}
