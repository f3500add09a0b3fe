import { errorText } from '../../base/error-text.ts';
import { exits, PartlyDone } from '../../client/exits.ts';
import { type Fault, faultsOf, newFaults } from './health.ts';
import { installPackage, sendPackage } from './installer.ts';
import { type Host, installationOn, statusOn, withHosts } from './login.ts';
import { optionalLines } from './optional.ts';
import type { PackageOption } from './package-option.ts';
import { hostProblems, isMember, Refusal, refuseIfAny } from './refusals.ts';
import { print, type Say, sayer } from './report.ts';
import { chooseSource } from './sources/choose.ts';
import { type Contents, keptBuildNotes, readPackages } from './sources/source.ts';
import { otherMembers } from './status.ts';
import { leaderNote, nextStep, planUpgrade, type Step, stopLines } from './upgrade-plan.ts';
import { acceptedFaults, faultsOn, firstStatus, untilHealthy } from './watch.ts';

export interface UpgradeOptions extends PackageOption {
  readonly downgrade: boolean;
  readonly force: boolean;
  /** In ms, like the next. */
  readonly watch: number;
  readonly deadline: number;
}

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
    const cluster = seen.find(({ host, status }) => isMember(host) && status !== null)?.status;
    const note = cluster && steps.length > 0 ? leaderNote(cluster) : null;
    if (note !== null) print(note);
    // A build or download can take minutes, so the check of the cluster follows it.
    const contents = await readPackages(source, steps);
    // Going back is the cure for errors, and so is the completion of a host.
    const known = await acceptedFaults(() => faultsOn(members), {
      what: 'upgrade',
      acceptsErrors: options.force || options.downgrade,
      isUnfinished: steps.some(({ isUnfinished }) => isUnfinished),
      deadlineMs: options.deadline,
    });
    await upgradeAll(steps, { hosts, version, known, options, contents, firstLeader: cluster?.leader ?? null });
    const names = hosts.map(({ hostname }) => hostname);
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
    const optional = await optionalLines(members);
    if (optional.length > 0) print(...optional);
    return exits.fine;
  });
}

interface Upgrade {
  readonly hosts: readonly Host[];
  readonly version: string;
  readonly known: readonly Fault[];
  readonly options: UpgradeOptions;
  readonly contents: Contents;
  /** When the command began. */
  readonly firstLeader: string | null;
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
  const leaderNow = leaderFinder(upgrade);
  try {
    for (;;) {
      const step = nextStep(left(), left().length > 1 ? await leaderNow() : null);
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

/** Prints each new leader, because it explains the order of the hosts. During an election, the last one counts. */
function leaderFinder({ hosts, firstLeader }: Upgrade): () => Promise<string | null> {
  let told: string | null = null;
  return async () => {
    const leader = (await firstStatus(hosts))?.leader ?? told ?? firstLeader;
    if (leader !== told) print(`The leader is ${leader}.`);
    told = leader;
    return leader;
  };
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

/** Does what the installation of the package does. */
async function restartServices({ shell }: Host): Promise<void> {
  // An idle keeper starts too, so that a fault of the new one shows. Older installations lack these units.
  const keeper =
    'systemctl -q is-active stellwerk-keeper.socket && systemctl restart stellwerk-keeper || systemctl try-restart stellwerk-keeper || true';
  await shell.must(
    `systemctl try-reload-or-restart lithos-tree && systemctl try-restart stellwerk-agent && { ${keeper}; }`,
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
  await untilHealthy(look, { watchMs: options.watch, deadlineMs: options.deadline }, say);
  say(`runs ${version}, without new problems`);
}
