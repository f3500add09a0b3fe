import type { TreeStatus } from '../../../lithos/tree/status.ts';
import type { LocalInstance } from '../containers.ts';
import type { ScrapeTarget } from './scraper.ts';

/** The instances whose release has the key `metrics`. */
export function scrapeTargets(locals: readonly LocalInstance[], status: TreeStatus): readonly ScrapeTarget[] {
  return locals.flatMap(({ app, container, instance, process, request }): readonly ScrapeTarget[] => {
    if (process?.metrics === undefined || instance.stopping) return [];
    const { phase, network } = status.containers.find(({ name }) => name === container) ?? {};
    const { path, port = network?.port ?? null } = process.metrics;
    const at = (): ScrapeTarget['at'] => {
      // An instance that does not work has a problem of its own.
      if (!instance.ready || instance.failing || phase !== 'running' || network === undefined) return null;
      if (port === null) return { problem: 'the program listens on no port' };
      return { address: network.address, port, path, domain: request.domain };
    };
    const labels = { app: app.name, process: instance.process, index: String(instance.index) };
    return [{ labels, release: instance.release, at: at() }];
  });
}
