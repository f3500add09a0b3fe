import { machine, release, type, version } from 'node:os';
import { route } from '../../http/implement.ts';
import type { Route } from '../../http/route.ts';
import { cantalContract as contract } from '../contract.ts';
import { contentTypes } from '../openmetrics/exposition.ts';
import type { Cantal } from '../shell.ts';
import { nodeExposition } from './exposition.ts';

/** For dashboards and alerts that were made for node_exporter. */
export function nodeExporterRoute(cantal: Pick<Cantal, 'metrics' | 'status'>, hostname: string): Route {
  let bootTime: number | null = null;
  return route(contract, 'GET /metrics/node', () => {
    bootTime ??= cantal.status().boot_time;
    const text = nodeExposition(
      cantal.metrics((name) => hostMetrics.test(name)),
      {
        nodename: hostname,
        sysname: type(),
        release: release(),
        version: version(),
        machine: machine(),
        bootTimeSeconds: bootTime,
        timeSeconds: Date.now() / 1000,
      },
    );
    return { status: 200, text, contentType: contentTypes.text };
  });
}

/** Excludes series of processes by their names, of which a host may have many thousands. */
const hostMetrics = /^(cpu|memory|vm|net|disk|fs|psi|hw)\.|^(load_avg_|proc|open_files$|intr$)/;
