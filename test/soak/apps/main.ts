import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { seeded } from '../../../src/base/random.ts';
import { whole } from '../../../src/base/whole-option.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { drawSteps, stepKinds } from './draw.ts';
import { judge, seconds } from './judge.ts';
import { postgresVersion } from './project.ts';
import { runSoak, type SoakOptions } from './soak.ts';
import { databasesObstacle } from './volumes/databases.ts';
import { runVolumeSoak } from './volumes/soak.ts';
import { type VolumeStep, volumeSteps } from './volumes/steps.ts';

interface Options {
  readonly seconds: number;
  readonly seed?: number;
  readonly steps?: string;
  readonly volumes?: true;
  readonly log?: string;
}

const volumeKinds = Object.keys(volumeSteps) as readonly VolumeStep[];

function kindsIn<Kind extends string>(text: string | undefined, known: readonly Kind[]): readonly Kind[] {
  const kindOf = (name: string): Kind =>
    known.find((each) => each === name.trim()) ?? command.error(`--steps: the steps are ${known.join(', ')}`);
  return text?.split(',').map(kindOf) ?? known;
}

const command: Command = new Command('npm run soak -- --apps')
  .description(
    'Runs an app with PostgreSQL on three hosts in namespaces of this machine, under random operator actions and ' +
      'faults. No acknowledged write may be missing, and whenever the app fails, `stellwerk status` must say why. ' +
      'Exit code: 0, 1 if a promise was broken, 2 if the soak cannot run here.',
  )
  .option('--seconds <n>', 'how long to begin new steps', whole(1, 10_000_000), 1_800)
  .option('--seed <n>', 'the same seed draws the same steps (default: a new one)', whole(0, 4_294_967_295))
  .option('--steps <list>', `only these, separated by commas: ${stepKinds.join(', ')}`)
  .option('--volumes', `use pools, PostgreSQL and SQLite, and these steps instead: ${volumeKinds.join(', ')}`)
  .option('--log <file>', "append steps, commands and writes, one JSON object per line (default: in the run's folder)");

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Returns the broken promises. */
async function judgedSoak(options: SoakOptions): Promise<readonly string[]> {
  const { history, steps, failure } = await runSoak(options);
  if (options.signal.aborted) return [];
  const verdict = judge(history);
  say(`\n${steps} steps, ${verdict.acknowledged} acknowledged writes, ${verdict.failed} failed`);
  say(
    `${verdict.outages} outages of at most ${seconds(verdict.longestOutageMs)}; ` +
      `status gave no reason for at most ${seconds(verdict.longestSilenceMs)}`,
  );
  return [...(failure === null ? [] : [failure]), ...verdict.broken];
}

async function main(options: Options): Promise<number> {
  const choice = options.volumes
    ? { volumes: kindsIn(options.steps, volumeKinds) }
    : { apps: kindsIn(options.steps, stepKinds) };
  const postgres = postgresVersion();
  const obstacle = clusterObstacle() ?? (options.volumes ? databasesObstacle() : null);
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
    const log = (event: object): void => appendFileSync(logFile, `${JSON.stringify(event)}\n`);
    const common = { cluster, durationMs: options.seconds * 1000, signal: ended.signal, say, log };
    const broken = choice.volumes
      ? await runVolumeSoak({ ...common, kinds: choice.volumes, random: seeded(seed) })
      : await judgedSoak({ ...common, postgres, steps: drawSteps(seeded(seed), choice.apps) });
    if (ended.signal.aborted) {
      // Ctrl-C has also reached the hosts, so what followed says nothing about the product.
      say('interrupted, without a verdict');
      return 1;
    }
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
