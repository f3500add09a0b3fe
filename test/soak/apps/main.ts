import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { seeded } from '../../../src/base/random.ts';
import { whole } from '../../../src/base/whole-option.ts';
import { debianRoot, repository } from '../../packages/booted.ts';
import { connectMachines } from '../../packages/network.ts';
import { architecture } from '../../packages/place.ts';
import { drawSteps, type StepKind, siteKinds, stepKinds } from './draw.ts';
import { SoakHost } from './host.ts';
import { earlierFindings, judge } from './judge.ts';
import { soakObstacle } from './obstacle.ts';
import { Operator } from './operator.ts';
import { prepare, upgrade } from './prepare.ts';
import { findingLines, summaryOf } from './report.ts';
import { addSite } from './sites/pair.ts';
import { runSoak } from './soak.ts';
import { clientNumber, serveLedgerImage } from './stack.ts';

interface Options {
  readonly minutes: number;
  readonly count?: number;
  readonly seed?: number;
  readonly skip: number;
  readonly steps?: string;
  readonly package?: string;
  readonly from?: string;
  readonly patience: number;
}

const command: Command = new Command('npm run soak -- --apps')
  .description(
    'Installs the package on three booted hosts, and runs apps under random operator actions and faults. ' +
      'Exit code: 0, 1 if a promise was broken, 2 if the soak cannot run here.',
  )
  .option('--minutes <n>', 'how long to begin new steps', whole(1, 100_000), 30)
  .option('--count <n>', 'end after this many steps at the latest', whole(0, 100_000))
  .option('--seed <n>', 'the same seed draws the same steps (default: a new one)', whole(0, 4_294_967_295))
  .option('--skip <n>', 'leave out the first steps of the seed', whole(0, 100_000), 0)
  .option('--steps <list>', `only these, separated by commas: ${stepKinds.join(', ')}`)
  .option('--package <file>', 'the Debian package (default: a new one of this checkout)')
  .option('--from <file>', 'deploy the apps with this older Debian package, and upgrade before the first step')
  .option('--patience <n>', 'multiplies the allowed delays, for a busy machine', whole(1, 100), 1);

/** Marks the process that has its own network. */
const insideVariable = 'STELLWERK_SOAK_INSIDE';

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function kindsIn(text: string | undefined): readonly StepKind[] {
  const kindOf = (name: string): StepKind =>
    stepKinds.find((each) => each === name.trim()) ??
    command.error(`--steps: the steps are ${stepKinds.join(', ')}`, { exitCode: 2 });
  return text?.split(',').map(kindOf) ?? stepKinds;
}

function buildPackage(out: string): string {
  const words = ['--fast', '--arch', architecture, '--only', 'deb', '--out', out];
  // All runs of a checkout would use the same folders of the build.
  const lock = join(repository, 'build/soak-package.lock');
  execFileSync('flock', [lock, process.execPath, join(repository, 'scripts/package/main.mjs'), ...words]);
  return join(out, readdirSync(out).find((name) => name.endsWith('.deb')) ?? '');
}

/** In a network namespace of its own, the soak can reach its hosts and nothing else, and several runs do not meet. */
async function runInOwnNetwork(dir: string, packageFile: string): Promise<number> {
  const words = ['--net', process.execPath, ...process.argv.slice(1), '--package', packageFile];
  const child = spawn('unshare', words, { stdio: 'inherit', env: { ...process.env, [insideVariable]: dir } });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
  const [code] = await once(child, 'exit');
  return code ?? 1;
}

async function saveLogs(hosts: readonly SoakHost[], dir: string): Promise<void> {
  const scripts = {
    journal: 'journalctl --no-pager --utc --output short-precise',
    status:
      'stellwerk status --all; stellwerk events --since 1d; tail -n 200 /var/log/lithos/*.log /var/log/lithos/stderr/*',
  };
  for (const host of hosts.filter(({ machine }) => machine !== null))
    for (const [name, script] of Object.entries(scripts))
      writeFileSync(join(dir, `${host.label}-${name}.log`), (await host.run(script)).output);
}

async function soak(options: Options, dir: string, packageFile: string): Promise<number> {
  const { seed = Math.floor(Math.random() * 2 ** 32), count = Infinity, minutes, patience } = options;
  const kinds = kindsIn(options.steps);
  const steps = drawSteps(seeded(seed), kinds);
  for (let skipped = 0; skipped < options.skip; skipped++) steps.next();
  const network = connectMachines(`soak-${process.pid}`, []);
  network.connect(process, clientNumber);
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const hosts = [1, 2, 3].map((number) => new SoakHost(number, dir, network));
  const remote = new SoakHost(4, dir, network);
  const log = (event: object): void => appendFileSync(join(dir, 'soak.log'), `${JSON.stringify(event)}\n`);
  const operator = new Operator({ hosts, dir, packageFile, patience, log });
  let stopRegistry = (): void => {};
  let isKept = true;

  async function cleanUp(): Promise<void> {
    stopRegistry();
    await Promise.allSettled([...hosts, remote].map((host) => host.cutPower()));
    network.remove();
    for (const name of isKept ? readdirSync(dir).filter((each) => !/\.(log|json)$/.test(each)) : [''])
      rmSync(join(dir, name), { recursive: true, force: true, maxRetries: 5 });
  }

  let interruption = null as Promise<void> | null;
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.on(signal, () => {
      if (interruption !== null) return;
      // Ctrl-C has also reached the hosts, so what follows the last complete step says nothing about the product.
      const findings = earlierFindings(operator.history, patience);
      const lines = findingLines(operator.history, findings, operator.startMs);
      say(
        [...lines, `interrupted, with ${findings.length} findings in the earlier steps; the log is in ${dir}`].join(
          '\n',
        ),
      );
      interruption = cleanUp().finally(() => process.exit(1));
    });

  say(`seed ${seed}, ${packageFile}; the log is ${dir}/soak.log`);
  try {
    stopRegistry = await serveLedgerImage(dir);
    await prepare(operator, options.from ?? packageFile);
    if (options.from !== undefined) await upgrade(operator);
    if (siteKinds.some((kind) => kinds.includes(kind))) await addSite(operator, remote);
    const isOver = (done: number, elapsedMs: number): boolean => done >= count || elapsedMs >= minutes * 60_000;
    const copies = await runSoak(operator, { steps, isOver, say });
    const { history } = operator;
    const findings = judge(history, patience);
    say(['', ...summaryOf(history, copies), `load of this machine: ${loadavg()[1]?.toFixed(1)}`, ''].join('\n'));
    isKept = findings.length > 0;
    say(isKept ? 'promises were broken:' : 'every promise was kept');
    if (!isKept) return 0;
    say(findingLines(history, findings, operator.startMs).join('\n'));
    writeFileSync(join(dir, 'history.json'), JSON.stringify(history));
    say(`\nthe logs are in ${dir}; the same steps again: --seed ${seed}, and --skip to begin later`);
    return 1;
  } finally {
    if (isKept && interruption === null)
      await saveLogs([...hosts, remote], dir).catch((error: Error) => say(error.message));
    // An error must not end the process before the disks are removed.
    await (interruption ?? cleanUp());
  }
}

async function main(options: Options): Promise<number> {
  const given = options.package && resolve(options.package);
  const dir = process.env[insideVariable];
  if (dir !== undefined && given) return soak(options, dir, given);
  kindsIn(options.steps);
  const missing = [given, options.from].find((file) => file && !existsSync(file));
  const obstacle = soakObstacle() ?? (missing ? `${missing} does not exist` : null);
  if (obstacle !== null) {
    process.stderr.write(`the soak cannot run: ${obstacle}\n`);
    return 2;
  }
  // The first run downloads the root of the hosts, which is impossible in the soak's own network.
  debianRoot('bookworm');
  const folder = mkdtempSync(join(tmpdir(), 'soak-'));
  return runInOwnNetwork(folder, given || buildPackage(join(folder, 'package')));
}

process.exitCode = await main(command.parse().opts<Options>());
