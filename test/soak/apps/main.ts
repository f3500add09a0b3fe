import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { seeded } from '../../../src/base/random.ts';
import { whole } from '../../../src/base/whole-option.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { drawSteps, type StepKind, stepKinds } from './draw.ts';
import { judge, seconds } from './judge.ts';
import { postgresVersion } from './project.ts';
import { runSoak } from './soak.ts';

interface Options {
  readonly seconds: number;
  readonly seed?: number;
  readonly steps?: readonly StepKind[];
  readonly log?: string;
}

function kindsIn(text: string): readonly StepKind[] {
  return text.split(',').map((name) => {
    const kind = stepKinds.find((each) => each === name.trim());
    if (kind === undefined) throw new InvalidArgumentError(`The steps are: ${stepKinds.join(', ')}.`);
    return kind;
  });
}

const command = new Command('npm run soak -- --apps')
  .description(
    'Runs an app with PostgreSQL on three hosts in namespaces of this machine, under random operator actions and ' +
      'faults. No acknowledged write may be missing, and whenever the app fails, `stellwerk status` must say why. ' +
      'Exit code: 0, 1 if a promise was broken, 2 if the soak cannot run here.',
  )
  .option('--seconds <n>', 'how long to begin new steps', whole(1, 10_000_000), 1_800)
  .option('--seed <n>', 'the same seed draws the same steps (default: a new one)', whole(0, 4_294_967_295))
  .option('--steps <list>', `only these, separated by commas: ${stepKinds.join(', ')}`, kindsIn)
  .option('--log <file>', "append steps, commands and writes, one JSON object per line (default: in the run's folder)");

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

async function main(options: Options): Promise<number> {
  const postgres = postgresVersion();
  const obstacle = clusterObstacle();
  if (obstacle !== null || postgres === null) {
    process.stderr.write(`the soak cannot run: ${obstacle ?? 'PostgreSQL is missing (apt-get install postgresql)'}\n`);
    return 2;
  }
  const seed = options.seed ?? Math.floor(Math.random() * 2 ** 32);
  const ended = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => ended.abort());
  const cluster = new DeployCluster(3);
  const logFile = options.log ?? join(cluster.dir, 'soak.log');
  say(`three hosts with PostgreSQL ${postgres} for ${options.seconds} s; seed ${seed}`);
  try {
    const { history, steps, failure } = await runSoak({
      cluster,
      postgres,
      steps: drawSteps(seeded(seed), options.steps),
      durationMs: options.seconds * 1000,
      signal: ended.signal,
      say,
      log: (event) => appendFileSync(logFile, `${JSON.stringify(event)}\n`),
    });
    if (ended.signal.aborted) {
      // Ctrl-C has also reached the hosts, so what followed says nothing about the product.
      say('interrupted, without a verdict');
      return 1;
    }
    const verdict = judge(history);
    const broken = [...(failure === null ? [] : [failure]), ...verdict.broken];
    say(`\n${steps} steps, ${verdict.acknowledged} acknowledged writes, ${verdict.failed} failed`);
    say(
      `${verdict.outages} outages of at most ${seconds(verdict.longestOutageMs)}; ` +
        `status gave no reason for at most ${seconds(verdict.longestSilenceMs)}`,
    );
    say(broken.length === 0 ? 'every promise was kept' : 'promises were broken:');
    if (broken.length === 0) return 0;
    for (const line of broken) say(`  ${line}`);
    process.env.KEEP_NODES = '1';
    say(`the logs are in ${cluster.dir}; the same steps again: add --seed ${seed}`);
    return 1;
  } finally {
    await cluster.stop();
  }
}

process.exitCode = await main(command.parse().opts<Options>());
