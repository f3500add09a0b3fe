import { version } from '../../../base/version.ts';
import { evaluator } from '../../../cantal/alerts/evaluate.ts';
import { type RuleRunner, startRules } from '../../../cantal/alerts/runner.ts';
import { bulkThread } from '../../../cantal/bulk/thread.ts';
import { fewSeries } from '../../../cantal/key-follower.ts';
import type { Sinks } from '../../../cantal/sinks/sinks.ts';
import { startSinks } from '../../../cantal/sinks/sinks.ts';
import type { Cluster } from '../../../cluster/shell.ts';
import { shareScanner } from '../../../native/export.ts';
import { threadProgram } from '../../../native/thread-program.ts';
import type { Stops } from '../../daemon.ts';
import type { CantalPartOptions } from './options.ts';
import type { Scanning } from './scanning.ts';

/** Starts what reads the metrics after each scan: the receivers and the alert rules. */
export function startConsumers(
  options: CantalPartOptions,
  { scanner, cantal, archive }: Scanning,
  { cluster, hostname }: { readonly cluster: Cluster | null; readonly hostname: string },
  { stops, warn }: Stops,
): { readonly sinks: Sinks; readonly rules: RuleRunner } {
  const bulk = {
    program: threadProgram(new URL('./bulk-worker.cjs', import.meta.url)),
    scanner: shareScanner(scanner),
    archive: archive?.folder,
  };
  const encoding = bulkThread({ ...bulk, limitMs: 120_000 });
  stops.push(() => encoding.stop());
  const sinks = startSinks({
    // With few series, encoding the newest scans is too short to justify the memory of another thread.
    thread: (isReplay) => (isReplay || scanner.snapshot().seriesCount > fewSeries ? encoding : null),
    folder: options.sinksDir,
    isMuted: options.isMuted,
    version,
    bootTimeMs: cantal.bootTimeMs,
    moment: () => {
      const peers = cluster?.members() ?? [];
      return {
        source: cantal.moment(),
        // Only Graphite needs the copy of this table.
        get processes() {
          return cantal.processes();
        },
        cluster: options.cluster?.name ?? null,
        hostname,
        peers: { known: peers.length, stale: peers.filter(({ liveness }) => liveness !== 'alive').length },
      };
    },
    log: warn,
  });
  stops.push(() => sinks.stop());

  // An operator's expression may take any time. It must delay neither the control loop nor the receivers.
  const evaluating = bulkThread({ ...bulk, limitMs: 20_000 });
  const evaluate = evaluator();
  const rules = startRules({
    folder: options.sinksDir,
    periodMs: Math.min(10_000, 5 * options.interval),
    evaluate: async ({ expr, file }) => (file === null ? evaluate(expr, cantal.moment()) : evaluating.evaluate(expr)),
    log: warn,
  });
  stops.push(evaluating.stop, rules.stop);

  return { sinks, rules };
}
