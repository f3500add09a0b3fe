// `stellwerk upgrade HOST…`: installs a package on one host after the other, and watches the cluster.
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import { exits, PartlyDone } from '../../client/exits.ts';
import { type Clock, type Fault, faultsOf, lastingFaults, newFaults } from './health.ts';
import { installPackage, sendPackage } from './installer.ts';
import { type Host, installationOn, statusOn, withHosts } from './login.ts';
import type { PackageOption } from './package-option.ts';
import { hostProblems, isMember, Refusal, refuseIfAny } from './refusals.ts';
import { print, type Say, sayer } from './report.ts';
import { chooseSource } from './sources/choose.ts';
import { type Contents, keptBuildNotes, readPackages } from './sources/source.ts';
import { otherMembers } from './status.ts';
import { nextStep, planUpgrade, type Step, stopLines } from './upgrade-plan.ts';

export interface UpgradeOptions extends PackageOption {
  readonly downgrade: boolean;
  readonly force: boolean;
  /** In ms, like the next. */
  readonly watch: number;
  readonly deadline: number;
}

const clock: Clock = { now: () => performance.now(), pause: () => sleep(1_000) };
/** Lets an agent come back that an interrupted command has just restarted. */
const settleMs = 20_000;

export async function runUpgrade(targets: readonly string[], options: UpgradeOptions): Promise<number> {
  const source = await chooseSource(options);
  return withHosts(targets, async (hosts) => {
    refuseIfAny(hostProblems(hosts));
    const members = hosts.filter(isMember);
    const views = await Promise.all(hosts.map(statusOn));
    const seen = hosts.map((host, index) => {
      const status = views[index];
      return { host, status: typeof status === 'object' ? status : null };
    });
    const { version, steps } = planUpgrade(seen, source.list(), options.downgrade);
    for (const host of hosts.filter((each) => !steps.some((step) => step.host === each)))
      sayer(host, hosts)(`has ${version} already`);
    // A build or download can take minutes, so the check of the cluster follows it.
    const contents = await readPackages(source, steps);
    const known = await acceptedFaults(members, steps, options);
    await upgradeAll(steps, { hosts, version, known, options, contents });
    const names = hosts.map(({ hostname }) => hostname);
    const cluster = seen.find(({ host, status }) => isMember(host) && status !== null)?.status;
    const others = cluster ? otherMembers(cluster, names) : [];
    const list = others.map((node) => `${node.hostname} (${node.version ?? 'does not answer'})`).join(', ');
    print(
      `${others.length === 0 ? 'All hosts' : 'The named hosts'} have version ${version}.`,
      ...(others.length === 0 ? [] : [`These members were not named: ${list}.`]),
    );
    const kept = keptBuildNotes(source, hosts);
    if (kept.length > 0) print(...kept);
    else if (steps.length === 0 && (options.package ?? options.releaseUrl ?? options.releaseVersion) === undefined)
      print('This command does not look for newer versions. Name one with --release-version or --package.');
    return exits.fine;
  });
}

async function faultsOn(hosts: readonly Host[]): Promise<readonly Fault[]> {
  const each = await Promise.all(hosts.map(async (host) => faultsOf(host.hostname, await statusOn(host))));
  return newFaults(each.flat(), []);
}

/**
 * Returns the faults that do not stop the upgrade. Errors are not among them, or a repeated command would accept the error
 * at which it has stopped.
 */
async function acceptedFaults(
  members: readonly Host[],
  steps: readonly Step<Host>[],
  { force, downgrade, deadline }: UpgradeOptions,
): Promise<readonly Fault[]> {
  let faults: readonly Fault[] = [];
  // Going back is the cure for errors, and so is the completion of a host.
  const acceptsErrors = force || downgrade;
  const mayStart = acceptsErrors || steps.some(({ isUnfinished }) => isUnfinished);
  const look = async (): Promise<readonly Fault[]> => {
    faults = await faultsOn(members);
    return mayStart ? [] : faults.filter(({ isWarning }) => !isWarning);
  };
  const errors = await lastingFaults(look, { watchMs: 0, deadlineMs: Math.min(settleMs, deadline) }, clock);
  if (errors.length > 0)
    throw new Refusal([
      ...errors.map(({ text }) => text),
      'Correct these errors of the cluster first, or add --force.',
    ]);
  const accepted = faults.filter(({ isWarning }) => acceptsErrors || isWarning);
  print(...accepted.map(({ text }) => `warning: already before the upgrade: ${text}`));
  return accepted;
}

interface Upgrade {
  readonly hosts: readonly Host[];
  readonly version: string;
  readonly known: readonly Fault[];
  readonly options: UpgradeOptions;
  readonly contents: Contents;
}

async function upgradeAll(steps: readonly Step<Host>[], upgrade: Upgrade): Promise<void> {
  const { hosts, version, contents } = upgrade;
  // All hosts get their file first, so that a full disk stops the command before the cluster has two versions.
  const paths = new Map(await Promise.all(steps.map(async (step) => [step, await send(step, contents)] as const)));
  const changed: Step<Host>[] = [];
  const left = (): readonly Step<Host>[] => steps.filter((step) => !changed.includes(step));
  const install = (step: Step<Host>, path: string, say: Say): Promise<void> =>
    installPackage(step.host, path, say).catch(async (error) => {
      if (await isUntouched(step)) changed.pop();
      throw new Error(`${errorText(error)}\nThe package is ${step.file?.path}.`);
    });
  try {
    for (;;) {
      const step = left().length === 0 ? undefined : nextStep(left(), await leaderOf(hosts));
      if (step === undefined) return;
      const say = sayer(step.host, hosts);
      const path = paths.get(step) ?? null;
      changed.push(step);
      try {
        say(path === null ? `restarting the services, which still run ${step.from}` : `${step.from} to ${version}`);
        await (path === null ? restartServices(step.host) : install(step, path, say));
        await check(step.host, upgrade, say);
      } catch (error) {
        throw new Error(`stopped at ${step.host.hostname}: ${errorText(error)}`);
      }
    }
  } catch (error) {
    throw new PartlyDone([errorText(error), ...stopLines({ version, changed, left: left() })].join('\n'));
  }
}

/** A package manager that refuses a package, or undoes its unpacking, leaves the earlier version complete. */
async function isUntouched({ host, from }: Step<Host>): Promise<boolean> {
  const installed = await installationOn(host).catch(() => null);
  return installed?.kind === 'package' && installed.version === from;
}

async function send({ host, file }: Step<Host>, contents: Contents): Promise<string | null> {
  try {
    return file && (await sendPackage(host, file, contents));
  } catch (error) {
    throw new Refusal([`${host.target}: the package cannot be sent: ${errorText(error)}`]);
  }
}

async function leaderOf(hosts: readonly Host[]): Promise<string | null> {
  for (const host of hosts.filter(isMember)) {
    const status = await statusOn(host);
    if (typeof status !== 'string') return status.leader;
  }
  return null;
}

/** Does what the installation of the package does. */
async function restartServices({ shell }: Host): Promise<void> {
  await shell.must(
    'systemctl try-reload-or-restart lithos-tree && systemctl try-restart stellwerk-agent && { systemctl try-restart stellwerk-keeper || true; }',
  );
}

/** Asks the host and one other, because a connection can fail in one direction. The check also precedes the next host. */
async function check(host: Host, { hosts, version, known, options }: Upgrade, say: Say): Promise<void> {
  if (!isMember(host)) return say(`has ${version}; it is in no cluster`);
  const isSilent = ({ hostname }: Host): boolean => known.some(({ key }) => key === `host ${hostname}`);
  const witness = hosts.filter((each) => each !== host && isMember(each) && !isSilent(each)).slice(0, 1);
  const look = async (): Promise<readonly Fault[]> => {
    const [own, others] = await Promise.all([statusOn(host), faultsOn(witness)]);
    const faults = newFaults([...others, ...faultsOf(host.hostname, own)], known);
    if (typeof own !== 'string' && own.version === version) return faults;
    // No option accepts this, because the host would not be upgraded.
    const text = typeof own === 'string' ? own : `the agent runs ${own.version}`;
    return [{ key: 'version', text: `${host.hostname}: ${text}`, isWarning: false }, ...newFaults(others, known)];
  };
  say('installed; watching the cluster');
  const faults = await lastingFaults(look, { watchMs: options.watch, deadlineMs: options.deadline }, clock);
  if (faults.length > 0)
    throw new Error(['the cluster has new problems:', ...faults.map(({ text }) => `  ${text}`)].join('\n'));
  say(`runs ${version}, without new problems`);
}
