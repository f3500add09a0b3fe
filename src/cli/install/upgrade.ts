import { errorText } from '../../base/error-text.ts';
import { type Json, objectOf } from '../../base/json.ts';
import { newest } from '../../base/versions.ts';
import { exits } from '../../client/exits.ts';
import { readableFrom } from '../../formats/apps-state.ts';
import { precedingVersion } from '../../formats/preceding.ts';
import { faultsOf } from './health.ts';
import { installPackage, sendPackage } from './installer.ts';
import { type Host, installationOn, statusOn, withHosts } from './login.ts';
import { optionalLines } from './optional.ts';
import type { PackageOption } from './package-option.ts';
import { hostProblems, isMember, NothingChanged, refuseIfAny } from './refusals.ts';
import { print, type Say, sayer } from './report.ts';
import type { Seen } from './setup-plan.ts';
import { chooseSource } from './sources/choose.ts';
import { type Contents, keptBuildNotes, readPackages } from './sources/source.ts';
import { jsonIn, otherMembers } from './status.ts';
import type { TurnOptions } from './turn-options.ts';
import { beginTurns, stopped, type Turns } from './turns.ts';
import { planUpgrade, type Step, stopLines } from './upgrade-plan.ts';
import { firstStatus } from './watch.ts';

export interface UpgradeOptions extends PackageOption, TurnOptions {
  readonly downgrade: boolean;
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
    const oldest = options.downgrade ? newest(await Promise.all(seen.map(readableFromOn))) : undefined;
    const { version, steps } = planUpgrade(seen, source.list(), options.downgrade, oldest);
    for (const host of hosts.filter((each) => !steps.some((step) => step.host === each)))
      sayer(host, hosts)(`has ${version} already`);
    const cluster = seen.find(({ host, status }) => isMember(host) && status !== null)?.status;
    if (steps.length > 0) {
      // A build or download can take minutes, so the check of the cluster follows it.
      const contents = await readPackages(source, steps);
      const turns = await beginTurns({
        what: 'upgrade',
        hosts,
        // Going back is the cure for errors, and so is the completion of a host.
        options: { ...options, force: options.force || options.downgrade },
        isUnfinished: steps.some(({ isUnfinished }) => isUnfinished),
        onLeader: (leader) => print(`The leader is ${leader}.`),
      });
      await upgradeAll(turns, steps, version, contents);
    }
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

/** An agent that does not start is the usual reason to go back, so its stored schedule must tell instead. */
async function readableFromOn({ host, status }: Seen<Host>): Promise<string> {
  if (status !== null) return status.readableFrom ?? precedingVersion;
  const { output } = await host.shell.run('cat /var/lib/verwalter/schedule/schedule.json');
  return readableFrom(objectOf(jsonIn(output)?.data as Json));
}

async function upgradeAll(
  turns: Turns,
  steps: readonly Step<Host>[],
  version: string,
  contents: Contents,
): Promise<void> {
  // All hosts get their file first, so that a full disk stops the command before the cluster has two versions.
  const paths = new Map(await Promise.all(steps.map(async (step) => [step, await send(step, contents)] as const)));
  const changed: Step<Host>[] = [];
  const install = (step: Step<Host>, path: string, say: Say): Promise<void> =>
    installPackage(step.host, path, say).catch(async (error) => {
      if (await isUntouched(step)) changed.pop();
      throw new Error(`${errorText(error)}\nThe package is ${step.file?.path}.`);
    });
  try {
    await turns.each(steps, async (step, say) => {
      const path = paths.get(step) ?? null;
      changed.push(step);
      say(path === null ? `restarting the services, which still run ${step.from}` : `${step.from} to ${version}`);
      await (path === null ? restartServices(step.host) : install(step, path, say));
      await check(turns, step.host, version, say);
    });
  } catch (error) {
    const left = steps.filter((step) => !changed.includes(step));
    const status = await firstStatus(changed.map(({ host }) => host)).catch(() => null);
    throw stopped(error, stopLines({ version, changed, left, readableFrom: status?.readableFrom }));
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
    throw new NothingChanged([`${host.target}: the package cannot be sent: ${errorText(error)}`]);
  }
}

/** Does what the installation of the package does. */
async function restartServices({ shell }: Host): Promise<void> {
  // An idle keeper starts too, so that a fault of the new one shows. A host without a pool lacks these units.
  const keeper =
    'systemctl -q is-active stellwerk-keeper.socket && systemctl restart stellwerk-keeper || systemctl try-restart stellwerk-keeper || true';
  await shell.must(
    `systemctl try-reload-or-restart lithos-tree && systemctl try-restart stellwerk-agent && { ${keeper}; }`,
  );
}

async function check(turns: Turns, host: Host, version: string, say: Say): Promise<void> {
  if (!isMember(host)) return say(`has ${version}; it is in no cluster`);
  const judge: typeof faultsOf = (asked, status) => {
    if (asked !== host.hostname || (typeof status !== 'string' && status.version === version))
      return faultsOf(asked, status);
    // No option accepts this, because the host would not be upgraded.
    const text = typeof status === 'string' ? status : `the agent runs ${status.version}`;
    return [{ key: 'version', text: `${asked}: ${text}`, isWarning: false }];
  };
  say('installed; watching the cluster');
  await turns.check(host, { judge });
  say(`runs ${version}, without new problems`);
}
