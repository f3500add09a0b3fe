import { type BulkJobs, bulkJobs } from '../bulk/jobs.ts';
import { carbonSink } from './carbon/sink.ts';
import { loadSinks, type SinkConfig } from './config.ts';
import type { Moment } from './moment.ts';
import { pushSink } from './push/sink.ts';
import { type Backlog, type Sink, total } from './sink.ts';

export interface SinksOptions {
  /** Folder with the configuration of the receivers, see config.ts. */
  readonly folder: string;
  /** Called for each receiver at each of its intervals. */
  readonly moment: () => Moment;
  /** The thread that encodes the next data; null or absent: the calling one. */
  readonly thread?: (isReplay: boolean) => BulkJobs | null;
  readonly version: string;
  /** Start of the machine's counters; default: unknown. */
  readonly bootTimeMs?: number;
  readonly log: (line: string) => void;
  /** While it is true, nothing is sent. */
  readonly isMuted?: (() => boolean) | undefined;
}

export type SinkStatus = ReturnType<Sink['status']> & {
  /** File name without `.KIND.yaml`. */
  readonly name: string;
  readonly kind: SinkConfig['kind'];
  /** In seconds. */
  readonly interval: number;
};

export interface Sinks {
  status(): readonly SinkStatus[];
  backlog(): { readonly carbon: Backlog; readonly others: Backlog };
  /** Reads the folder again. Unchanged receivers keep their connections and queues. */
  reload(): void;
  stop(): Promise<void>;
}

interface Running {
  readonly config: SinkConfig;
  readonly sink: Sink;
  stop(graceMs: number): Promise<void>;
}

/** Time for sending queued data when the agent stops. */
const graceMs = 1_000;

/** Sends metrics to all receivers configured in the folder. */
export function startSinks({ folder, moment, thread, version, bootTimeMs = 0, log, isMuted }: SinksOptions): Sinks {
  const all = new Map<string, Running>();

  const here = bulkJobs(moment);
  const jobs = (isReplay = false): BulkJobs => thread?.(isReplay) ?? here;

  const make = (config: SinkConfig): Sink => {
    if (config.kind === 'carbon') return carbonSink(config, moment, jobs);
    const { cluster, hostname } = moment();
    return pushSink({ config, cluster, hostname, version, bootTimeMs }, moment, jobs);
  };

  const start = (name: string, config: SinkConfig): Running => {
    const sink = make(config);
    const periodMs = config.interval * 1000;
    let period: NodeJS.Timeout | undefined;
    const push = async (): Promise<void> => {
      try {
        if (!isMuted?.()) await sink.push();
      } catch (error) {
        log(`${name}: ${(error as Error).message}`);
      }
    };
    // Each host sends at its own time within the interval, so that a receiver does not get the data of the whole
    // cluster at once.
    const phase = setTimeout(() => {
      void push();
      period = setInterval(push, periodMs);
      period.unref();
    }, Math.random() * periodMs);
    phase.unref();
    return {
      config,
      sink,
      async stop(grace) {
        clearTimeout(phase);
        clearInterval(period);
        await sink.stop(grace);
      },
    };
  };

  const reload = (): void => {
    const { sinks: wanted, warnings } = loadSinks(folder);
    for (const warning of warnings) log(warning);
    for (const [name, running] of all) {
      const config = wanted.get(name);
      if (config !== undefined && JSON.stringify(config) === JSON.stringify(running.config)) continue;
      all.delete(name);
      void running.stop(graceMs);
    }
    for (const [name, config] of wanted) {
      if (all.has(name)) continue;
      const running = start(name, config);
      all.set(name, running);
      if (running.sink.idle) log(`${name}: nothing is enabled, so nothing is sent (enable-cgroup-stats: true)`);
    }
  };

  reload();
  return {
    status: () =>
      [...all].map(([name, { config, sink }]) => ({
        name: name.slice(0, -`.${config.kind}`.length),
        kind: config.kind,
        interval: config.interval,
        ...sink.status(),
      })),
    backlog() {
      const of = (carbon: boolean) =>
        total(
          [...all.values()]
            .filter(({ config }) => (config.kind === 'carbon') === carbon)
            .map(({ sink }) => sink.backlog()),
        );
      return { carbon: of(true), others: of(false) };
    },
    reload,
    async stop() {
      await Promise.all([...all.values()].map((running) => running.stop(graceMs)));
      all.clear();
    },
  };
}
