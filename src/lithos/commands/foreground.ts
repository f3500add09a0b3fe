import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { readConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { namePattern, sandboxNamePattern } from '../config/common.ts';
import { claimIdRange } from '../config/id-range.ts';
import { planProcess } from '../config/instances.ts';
import { ownStarter } from '../config/load-desired.ts';
import { loadMaster } from '../config/master.ts';
import type { LogLevel, MasterConfig } from '../config/master-config.ts';
import { loadProcesses, type ProcessConfig, processesSchema } from '../config/process.ts';
import { loadSandbox } from '../config/sandbox.ts';
import { type Cgroups, openCgroups } from '../instance/cgroups.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import { knotMissing, knotProgram } from '../instance/knots.ts';
import { listeners } from '../instance/listeners.ts';
import { readyInstance } from '../instance/start.ts';
import { forgetInstance } from '../instance/state-dirs.ts';

interface LogOptions {
  readonly master: string;
  readonly logStderr: boolean;
  readonly logLevel: LogLevel | null;
}

export interface CommandOptions extends LogOptions {
  readonly sandbox: string;
  readonly name: string;
  readonly arguments: readonly string[];
}

export interface KnotOptions extends LogOptions {
  /** `SANDBOX/PROCESS.N`, or `SANDBOX/cmd.NAME.PID`. */
  readonly name: string;
  /** The configuration of the instance as JSON. */
  readonly config: string;
  readonly arguments: readonly string[];
}

const failed = 1;
const usage = 2;
const missingBinary = 127;

function fail(who: string, messages: readonly string[], code = failed): number {
  for (const message of messages) process.stderr.write(`lithos ${who}: ${message}\n`);
  return code;
}

/** Runs a Command once and returns its exit code, or 128 + N if signal N ended it. */
export async function runCommand(options: CommandOptions): Promise<number> {
  const { sandbox, name } = options;
  for (const [each, pattern] of [
    [sandbox, sandboxNamePattern],
    [name, namePattern],
  ] as const) {
    if (!pattern.test(each)) {
      return fail('cmd', [`${JSON.stringify(each)}: expected a name of letters, digits, _ and -`], usage);
    }
  }
  const loaded = loadMaster(resolve(options.master));
  if (loaded.kind === 'refused') return fail('cmd', loaded.problems.map(formatProblem));
  const { master } = loaded;
  const box = loadSandbox(join(master.sandboxesDir, `${sandbox}.yaml`));
  if (box.kind === 'refused') return fail('cmd', box.problems.map(formatProblem));
  const processes = loadProcesses(resolve(master.processesDir, box.value.configFile ?? `${sandbox}.yaml`));
  if (processes.kind === 'refused') return fail('cmd', processes.problems.map(formatProblem));
  const process_ = processes.value.get(name);
  if (process_ === undefined) {
    const known = [...processes.value].filter(([, { kind }]) => kind === 'Command').map(([each]) => each);
    return fail('cmd', [`${processes.file}: no ${name}; its Commands: ${known.join(', ') || 'none'}`]);
  }
  if (process_.kind !== 'Command') {
    return fail('cmd', [formatProblem(processes.problemAt(`${name}.kind`, `a ${process_.kind}; expected a Command`))]);
  }
  const planned = planProcess({
    master,
    starter: ownStarter(),
    sandboxName: sandbox,
    sandbox: box,
    processes,
    processName: name,
    process: process_,
    command: { pid: process.pid, arguments: options.arguments },
  });
  if ('problems' in planned) return fail('cmd', planned.problems.map(formatProblem));
  const [instance] = planned.instances;
  if (instance === undefined) return fail('cmd', ['nothing to run']);
  const unclaimed = claimIdRange(box.value, sandbox);
  if (unclaimed !== null) return fail('cmd', [unclaimed]);
  return runKnot('cmd', master, instance, options, ['foreground', 'output-copy']);
}

/** Starts a knot by hand in the same way as the tree does. Returns the exit code of the knot. */
export async function runOneKnot(options: KnotOptions): Promise<number> {
  const match =
    /^(?<sandbox>[\w-]+(?:@[\w-]+)?)\/(?:cmd\.(?<command>[\w-]+)\.(?<pid>\d+)|(?<daemon>[\w-]+)\.(?<index>\d+))$/.exec(
      options.name,
    );
  const { sandbox = '', command, pid, daemon, index } = match?.groups ?? {};
  const processName = command ?? daemon;
  if (processName === undefined) {
    return fail('knot', [`--name ${options.name}: expected SANDBOX/PROCESS.N or SANDBOX/cmd.NAME.PID`], usage);
  }
  const loaded = loadMaster(resolve(options.master));
  if (loaded.kind === 'refused') return fail('knot', loaded.problems.map(formatProblem));
  const { master } = loaded;
  const box = loadSandbox(join(master.sandboxesDir, `${sandbox}.yaml`));
  if (box.kind === 'refused') return fail('knot', box.problems.map(formatProblem));
  const read = readInstanceJson(processName, options.config);
  if ('problems' in read) return fail('knot', read.problems);
  const planned = planProcess({
    master,
    starter: ownStarter(),
    sandboxName: sandbox,
    sandbox: box,
    processes: read.processes,
    processName,
    process: read.process,
    firstIndex: Number(index ?? 0),
    ...(command === undefined ? {} : { command: { pid: Number(pid), arguments: options.arguments } }),
  });
  if ('problems' in planned) return fail('knot', planned.problems.map(formatProblem));
  const [instance] = planned.instances;
  if (instance === undefined) return fail('knot', [`kind ${read.process.kind} does not go with ${options.name}`]);
  const unclaimed = claimIdRange(box.value, sandbox);
  if (unclaimed !== null) return fail('knot', [unclaimed]);
  return runKnot('knot', master, instance, options, []);
}

/** The instance JSON has the form of a process config entry, except that it has a single address. */
function readInstanceJson(name: string, text: string) {
  let value: unknown;
  try {
    value = parseJson(text);
  } catch (error) {
    return { problems: [`--config: no JSON: ${(error as Error).message}`] };
  }
  if (!isObject(value)) return { problems: ['--config: expected a JSON object'] };
  const { ip_address: address, environ_digest: _digest, ...rest } = value;
  const entry = address === undefined ? rest : { ...rest, ip_addresses: [address] };
  const processes = readConfig('--config', Buffer.from(JSON.stringify({ [name]: entry })), processesSchema);
  if (processes.kind === 'refused') return { problems: processes.problems.map(formatProblem) };
  const process_: ProcessConfig | undefined = processes.value.get(name);
  return process_ === undefined ? { problems: ['--config: empty'] } : { processes, process: process_ };
}

async function runKnot(
  who: string,
  master: MasterConfig,
  instance: DesiredInstance,
  { logStderr, logLevel }: LogOptions,
  words: readonly string[],
): Promise<number> {
  const missing = knotMissing();
  if (missing !== null) return fail(who, [missing], missingBinary);
  let cgroups: Cgroups | null = null;
  try {
    for (const folder of [master.stateDir, master.logDir, master.stdioLogDir]) mkdirSync(folder, { recursive: true });
    cgroups = cgroupsOf(master, who);
    const place = {
      stateDir: master.stateDir,
      cgroups,
      listeners: listeners(),
      limitsRequired: master.limitsRequired,
      logs: master,
    };
    const ready = readyInstance(place, withLog(instance, logStderr, logLevel), words);
    if ('message' in ready) return fail(who, [ready.message]);
    return await ended(ready.plan, ready.fds);
  } catch (error) {
    return fail(who, [errorText(error)]);
  } finally {
    forgetInstance(master.stateDir, instance.name);
    // The kernel needs a moment to remove the last process from the cgroup.
    for (let round = 0; cgroups !== null && !cgroups.remove(instance.cgroupLeaf) && round < removalRounds; round++) {
      await sleep(removalMs);
    }
  }
}

const removalRounds = 50;
const removalMs = 20;

/** If a tree is running, the cgroup is created next to those of its containers. */
function cgroupsOf(master: MasterConfig, who: string): Cgroups | null {
  const { cgroupName: name, cgroupControllers: controllers } = master;
  if (name === null) return null;
  const warn = (text: string): void => void process.stderr.write(`lithos ${who}: warning: ${text}\n`);
  return openCgroups({ name, controllers, warn, ofTree: treePid(master) });
}

function treePid(master: MasterConfig): number | null {
  try {
    const pid = Number(readFileSync(join(master.runtimeDir, 'master.pid'), 'utf8'));
    readFileSync(`/proc/${pid}/cgroup`);
    return pid;
  } catch {
    return null;
  }
}

/** Overrides the log settings in the plan. Their keys precede any word that a config could supply. */
function withLog(instance: DesiredInstance, logStderr: boolean, logLevel: LogLevel | null): DesiredInstance {
  const words = [...instance.planWords];
  const at = words.indexOf('log-file');
  if (at !== -1) {
    if (logLevel !== null) words[words.indexOf('log-level', at) + 1] = logLevel;
    if (logStderr) words.splice(at, 2);
  }
  return { ...instance, planWords: words };
}

function ended(plan: string, fds: readonly number[]): Promise<number> {
  return new Promise((resolveCode, reject) => {
    const knot = spawn(knotProgram(), ['--plan', plan], { stdio: ['inherit', 'inherit', 'inherit', ...fds], cwd: '/' });
    // A terminal's signals reach the knot and its program as well.
    const ignore = (): void => {};
    const pass = (): void => void knot.kill('SIGTERM');
    process.on('SIGINT', ignore).on('SIGQUIT', ignore).on('SIGTERM', pass).on('SIGHUP', pass);
    knot.on('error', reject);
    knot.on('close', (code, signal) => resolveCode(code ?? (signal === null ? failed : 128 + 9)));
  });
}
