import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { utcText } from '../../../../base/time-text.ts';
import { nameOf } from '../../../../cli/program/noun.ts';
import { attempt, exits } from '../../../../client/exits.ts';
import { agentConfigFile, agentOptions, hostnameOf, isOtherMember } from '../../state/host.ts';
import type { Manifest } from '../../state/manifest.ts';
import type { Plan, Skipped } from '../../state/plan.ts';
import { checkBackup, needsPassphrase } from '../../state/read.ts';
import { planFor, type Restored, restoreBackup, volumesInUse } from '../../state/restore.ts';
import { hostServices, noServices } from '../../state/services.ts';
import { isThere } from '../../state/swap.ts';
import { usualVolumesDir } from '../../state/volumes.ts';
import { askPassphrase } from './passphrase.ts';
import { replacesAgentConfig, withOwnAddress } from './restored-address.ts';

interface Options {
  readonly only: readonly string[];
  readonly plan: boolean;
  readonly force: boolean;
  readonly root: string;
  readonly address?: string;
}

export function restoreCommand(): Command {
  return new Command('restore')
    .summary('Restore such a file on this host')
    .description(
      'Restores a backup of this or another host. First checks the whole file, then replaces all files or none. The replaced ones are kept beside them. Volumes of apps are restored one by one, and only while no container has them. Run it as root: it stops the agent for a moment unless it restores only volumes; containers keep running. Exit code: 0, 1 if it was refused, 4 if a volume was skipped that may be newer than that of this host.',
    )
    .argument('<file>', 'written by `stellwerk hosts backup`')
    .option(
      '--only <path>',
      'restore only this file or folder; can be repeated',
      (path: string, all: readonly string[]) => [...all, path],
      [],
    )
    .option('--dry-run, --plan', 'check the file and print what would be replaced, but change nothing', false)
    .addOption(new Option('--check', 'the same as --plan').implies({ plan: true }))
    .option('--force', 'replace the configuration of a cluster member with that of another host', false)
    .addOption(
      new Option('--address <ip>', 'the new address of this host, if it has several or is behind a 1:1 NAT').conflicts(
        'root',
      ),
    )
    .option('--root <folder>', 'restore into the system in this folder instead of this host', '/')
    .action((file: string, options: Options, self: Command) => attempt(nameOf(self), () => restore(file, options)));
}

async function restore(file: string, { only, plan: check, force, root, address }: Options): Promise<number> {
  const base = resolve(root);
  const passphrase = (await needsPassphrase(file)) ? await askPassphrase(`Passphrase of ${file}: `, false) : null;
  const manifest = await checkBackup(file, passphrase);
  const plan = planFor(base, manifest, only);
  const say = (line: string): void => void process.stdout.write(`${line}\n`);
  say(`${file} is complete: ${manifest.hostname}, ${utcText(manifest.createdMs)}, version ${manifest.version}`);
  for (const { to } of plan.places) say(`${isThere(resolve(base, `.${to}`)) ? 'replaces' : 'creates '}  ${to}`);
  for (const skipped of plan.skipped) say(skippedText(skipped));
  const isTakeover = only.length === 0 && !force && isOtherMember(base, manifest);
  const moved = base === '/' && !isTakeover ? await withOwnAddress(manifest, plan, address) : null;
  if (moved !== null) say(moved.note);
  if (check) {
    for (const line of [...(isTakeover ? [takeoverText(file, manifest)] : []), ...volumesInUse(base, plan.places)])
      say(`refuses   ${line}`);
    return exits.fine;
  }
  if (isTakeover) throw new Error(`nothing was restored: ${takeoverText(file, manifest)}`);
  const services = base === '/' ? hostServices() : noServices;
  const agentConfig = moved?.text;
  const restored = await restoreBackup({
    file,
    passphrase,
    manifest,
    base,
    only,
    services,
    agentConfig,
    nowMs: Date.now(),
  });
  for (const line of doneText(restored, plan, manifest, base)) say(line);
  if (restored.failed.length > 0) return exits.notFine;
  return plan.skipped.every(({ isOutdated }) => isOutdated) ? exits.fine : exits.partly;
}

function skippedText({ path, volume, isOutdated }: Skipped): string {
  const reason = isOutdated ? 'a newer copy' : 'other data under this name';
  return `skips     the volume ${volume}, because this host has ${reason}. To replace it: --only ${path}`;
}

function takeoverText(file: string, { hostname, volumes }: Manifest): string {
  const forVolumes = `stellwerk hosts restore ${file} --only ${volumes?.dir ?? usualVolumesDir}`;
  return `this host is a member of a cluster, and would get the configuration of ${hostname}. To restore only the volumes: ${forVolumes}. To replace everything, add --force.`;
}

function doneText(restored: Restored, plan: Plan, manifest: Manifest, base: string): readonly string[] {
  const { kept, isSameMachine, stale, failed } = restored;
  const apps = new Set(plan.places.flatMap(({ volume }) => (volume?.isWhole ? [volume.app] : [])));
  const lines = [
    ...kept.map((place) => `kept      ${place}`),
    ...stale.map(({ container, path }) => {
      const command = `stellwerk restart ${container}`;
      return `warning   ${container} was started with the former ${path}. Restart it now: ${command}`;
    }),
    ...failed.map((problem) => `error     ${problem}`),
    plan.skipped.length === 0 ? 'Everything is restored.' : 'Everything else is restored.',
    ...[...apps].map(
      (app) =>
        `If "stellwerk status ${app}" shows a process that waits for its volume, run: stellwerk volumes move ${app}/PROCESS ${hostnameOf(base)}`,
    ),
  ];
  if (isSameMachine || !replacesAgentConfig(plan)) return lines;
  const own = agentOptions(base);
  const ofOld = ['machine-id', ...(base === '/' ? [] : ['host']), 'advertise', 'hostname', 'name', 'join'].filter(
    (name) => own[name] !== undefined,
  );
  return [
    ...lines,
    `This is another machine than ${manifest.hostname}, so it joins the cluster as a new host. If "stellwerk status" reports the former one as gone, run: stellwerk hosts remove ${manifest.machineId ?? manifest.hostname}`,
    ...(ofOld.length === 0 ? [] : [`${agentConfigFile} is that of the other machine. Check: ${ofOld.join(', ')}`]),
  ];
}
