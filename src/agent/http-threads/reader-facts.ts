import type { NodeName } from '../../cantal/routes.ts';
import type { ScannerHandle } from '../../native/export.ts';

/** The information about the agent that the reader thread (reader.ts) gets. */
export interface ReaderFacts {
  readonly scanner: ScannerHandle;
  readonly intervalMs: number;
  readonly version: string;
  readonly procRoot: string;
  readonly archive: { readonly folder: string } | undefined;
  readonly node: NodeName;
}

/** Paths whose answers depend only on the scanner's store. */
export const readerPaths: ReadonlySet<string> = new Set([
  ...['/all_processes', '/all_sockets', '/v1/pss', '/all_metrics', '/v1/metrics', '/v1/anomalies', '/query'],
  ...['/v1/stream', '/metrics/node', '/v1/metric_names'],
  ...['/api/v1/query', '/api/v1/query_range', '/api/v1/series', '/api/v1/labels', '/api/v1/label/:name/values'],
  '/api/v1/metadata',
]);
