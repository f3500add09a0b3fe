import { exportRoutes } from '../../cantal/export-routes.ts';
import { actionOf, errorOf, writtenAnswer } from '../../http/answers/answer.ts';
import type { Route } from '../../http/route.ts';
import { exportMetrics, openScanner, type ScannerHandle } from '../../native/export.ts';
import { sending } from './sending.ts';

export interface ExportFacts {
  readonly scanner: ScannerHandle;
  readonly hostname: string;
  readonly cluster: string | null;
}

/**
 * Exports for scrapers, written once for each scan. Native code writes them on its own thread, so they load neither the
 * control loop nor the reader thread.
 */
export function exportsOf({ scanner: handle, ...host }: ExportFacts): readonly Route[] {
  const scanner = openScanner(handle);
  const listeners = new Set<(generation: number) => void>();
  scanner.start((generation) => {
    for (const listener of listeners) listener(generation);
  });
  const send = sending();
  const source = {
    exported: (request: Parameters<typeof exportMetrics>[1]) => exportMetrics(scanner, request),
    onScan(listener: (generation: number) => void) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  return exportRoutes(source, host).map((route) => ({
    ...route,
    async handle(request) {
      const reply = await route.handle(request);
      if ('file' in reply) return reply;
      const { wanted = { format: 'json', bySuffix: false }, path, principal } = request;
      const answer = writtenAnswer(reply, wanted, path);
      return send({ answer, error: errorOf(reply), action: actionOf(reply) }, principal);
    },
  }));
}
