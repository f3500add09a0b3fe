import { setImmediate } from 'node:timers/promises';
import { loadAddon } from './load.ts';
import { type NativeScanner, type Scanner, typedScanner } from './scanner.ts';

/** Refers to a scanner that other threads of this process can read. Plain data, for `workerData` and `postMessage`. */
export interface ScannerHandle {
  readonly scanner: number;
}

/** The addon does not keep a shared scanner alive, and a thread may open the handle long after it was created. */
const shared = new WeakMap<ScannerHandle, Scanner>();

/** The handle and its copies are valid as long as a thread holds this handle, the scanner or one opened from it. */
export function shareScanner(scanner: Scanner): ScannerHandle {
  if (!('share' in scanner)) throw new TypeError('scanner: only that of the addon can be shared');
  const handle = { scanner: (scanner as Scanner & { share(): number }).share() };
  shared.set(handle, scanner);
  return handle;
}

/**
 * Opens the same scanner in another thread. All read functions work as in the first thread, and neither thread waits
 * for the other. `start` reports each scan, and `stop` ends the reports but not the scans. `scanOnce` and
 * `restoreHistory` throw. Only the first thread gets the messages. After the first thread has stopped the scanner, the
 * last scan stays readable.
 */
export function openScanner({ scanner }: ScannerHandle): Scanner {
  const native = (loadAddon('scanner') as { createScanner(number: number): NativeScanner }).createScanner(scanner);
  return typedScanner(native);
}

interface OfSeries {
  /** Selects series by name: a text to search for, or a compiled program of regex.ts. */
  readonly pattern: string | Int32Array;
}

export type ExportRequest = OfSeries &
  (
    | {
        /** `{HEAD"metrics":[{"name","labels","kind","value","timestamp","samples"?}],"left_out":N}` */
        readonly what: 'json';
        /** `{`, or the start of a larger object: `{"host":"a",` */
        readonly head: string;
        /** Whether the time of the scan follows the head: `"timestamp":…,`. */
        readonly timestamp: boolean;
        readonly states: boolean;
        readonly mostSeries: number;
        /** Writes the samples of each series after this time; null: only the newest value. */
        readonly since: number | null;
        readonly mostSamples: number;
      }
    /** `{"metrics":[[{labels},time,[kind,value]]]}` with all series; the pattern is ignored. */
    | { readonly what: 'lists' }
    /** `{HEAD"timestamp":…,"all":[…]}`: the process table. */
    | { readonly what: 'processes'; readonly head: string }
    /** The format that Prometheus scrapes. `processes`: includes the kernel's metrics of single processes. */
    | { readonly what: 'exposition'; readonly openMetrics: boolean; readonly processes: boolean }
  );

export interface Exported {
  /** Shared memory, which can be sent to other threads without a copy. */
  readonly bytes: Buffer;
  /** Number of samples read from the history. */
  readonly samples: number;
  /** Steps that matching the pattern took; some nanoseconds each. */
  readonly steps: number;
  /** False: matching the pattern took too long, and `bytes` must not be used. */
  readonly complete: boolean;
}

/** Copying this much takes half a millisecond. An answer with 100 000 series has 16 MB. */
const copiedAtOnce = 1024 * 1024;

/** Writes an answer with all series on a thread of the pool. */
export async function exportMetrics(scanner: Scanner, request: ExportRequest): Promise<Exported> {
  if (!('exportMetrics' in scanner)) throw new TypeError('scanner: only that of the addon writes answers');
  const native = scanner as Scanner & { exportMetrics(request: ExportRequest): Promise<Exported> };
  const { bytes, ...rest } = await native.exportMetrics(request);
  const shared = Buffer.from(new SharedArrayBuffer(bytes.length));
  for (let at = 0; at < bytes.length; at += copiedAtOnce) {
    if (at > 0) await setImmediate();
    bytes.copy(shared, at, at, at + copiedAtOnce);
  }
  return { ...rest, bytes: shared };
}
