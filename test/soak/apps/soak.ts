// Runs the steps of a soak against three hosts, and records what the client and `stellwerk status` see.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { query, startClient } from './client.ts';
import type { Step } from './draw.ts';
import { type History, outageGapMs, type Read, reasonsIn, type Status, seconds, type Write } from './judge.ts';
import { Operator } from './operator.ts';
import { app, volume, writeImage, writeManifest } from './project.ts';
import { perform, person } from './steps.ts';

export interface SoakOptions {
  readonly cluster: DeployCluster;
  readonly postgres: string;
  readonly steps: Iterator<Step, never>;
  readonly durationMs: number;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  readonly log: (event: object) => void;
}

export interface Outcome {
  readonly history: History;
  readonly steps: number;
  /** Why the run ended early. */
  readonly failure: string | null;
}

const statusPauseMs = 1_500;
/** After a step, this many writes in a row must succeed. They pass all routers. */
const healthyWrites = 9;

export async function runSoak(options: SoakOptions): Promise<Outcome> {
  const { cluster, steps, durationMs, signal, say } = options;
  let startMs = performance.now();
  const nowMs = (): number => Math.round(performance.now() - startMs);
  const note = (event: object): void => options.log({ atMs: nowMs(), ...event });
  const operator = new Operator(cluster, note);
  await prepare(operator, options.postgres);
  startMs = performance.now();

  const [writes, reads, statuses]: [Write[], Read[], Status[]] = [[], [], []];
  const stopClient = startClient({
    reachable: () => operator.reachable(),
    isolated: () => [...operator.isolated],
    onWrite(write) {
      writes.push({ ...write, atMs: nowMs() });
      note(write);
    },
  });

  async function lookAtStatus(): Promise<readonly string[] | null> {
    const output = await operator.status();
    const reasons = output && reasonsIn(output, volume);
    statuses.push({ atMs: nowMs(), reasons: reasons ?? [] });
    note({ reasons });
    return reasons;
  }

  let isOver = false;
  const watching = (async () => {
    for (; !isOver; await sleep(statusPauseMs)) {
      const lastFailure = writes.findLast(({ failure }) => failure !== null);
      if (lastFailure !== undefined && nowMs() - lastFailure.atMs < outageGapMs) await lookAtStatus();
    }
  })();

  /** No reason may be left when the next step begins, because it would excuse every later outage. */
  async function heal(): Promise<void> {
    const fromMs = nowMs();
    const isHealed = async (): Promise<boolean> => {
      const last = writes.slice(-healthyWrites);
      const failed = last.find(({ failure }) => failure !== null);
      if (failed !== undefined) throw new Error(`writes fail: ${failed.failure}`);
      if (last.length < healthyWrites || last.some(({ atMs }) => atMs < fromMs)) return false;
      const reasons = (await lookAtStatus()) ?? ['no agent answers'];
      if (reasons.length > 0) throw new Error(reasons.join('; '));
      return (await cluster.app(app)).settled;
    };
    await cluster.until('the recovery of the app', isHealed, { intervalMs: 500 });
  }

  async function readAll(): Promise<void> {
    const atMs = nowMs();
    reads.push({ atMs, ids: (await query(operator.reachable()[0] ?? cluster.entry, 'all')).map(Number) });
  }

  let count = 0;
  let failure: string | null = null;
  let title = 'the start';
  try {
    await heal();
    while (nowMs() < durationMs && !signal.aborted) {
      const step = steps.next().value;
      const [fromMs, before] = [nowMs(), writes.length];
      const host = await operator.targetOf(step);
      title = `step ${++count}: ${step.kind}${step.fault === null ? '' : ` with ${step.fault}`}`;
      note({ step, host: host.name });
      await perform(operator, step, host);
      await heal();
      await readAll();
      const failed = writes.slice(before).filter((write) => write.failure !== null).length;
      const result = `${seconds(nowMs() - fromMs)}, ${failed} of ${writes.length - before} writes failed`;
      say(`${seconds(fromMs).padStart(9)}  ${title.padEnd(44)} ${result}`);
    }
  } catch (error) {
    const status = await operator.attempt(['status', '--all']);
    failure = `${title}: ${(error as Error).message}\n${status.output}`;
  }
  isOver = true;
  await Promise.all([stopClient(), watching]);
  // Without this read, the judge reports the last writes as not read back.
  await sleep(1)
    .then(readAll)
    .catch((error: Error) => note({ unreadable: error.message }));
  return { history: { writes, reads, statuses }, steps: count, failure };
}

async function prepare(operator: Operator, postgres: string): Promise<void> {
  const { cluster, folder } = operator;
  writeImage(folder, postgres);
  writeManifest(folder, { version: 0, database: 'db', hasSpare: false, volume });
  await cluster.start();
  await operator.run(['allow', person]);
  for (const name of ['PGPASSWORD', 'TOKEN']) await operator.run(['secret', app, name], `first-${name}`);
  await operator.run(['deploy']);
  await query(cluster.entry, 'create');
}
