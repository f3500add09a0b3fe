import { resolve } from 'node:path';
import { Command } from 'commander';
import { agentOptions } from '../backup/host.ts';
import type { Manifest } from '../backup/manifest.ts';
import { askPassphrase } from '../backup/passphrase.ts';
import { checkBackup, needsPassphrase } from '../backup/read.ts';
import { placesOf, type Restored, restoreBackup } from '../backup/restore.ts';
import { hostServices, noServices } from '../backup/services.ts';
import { isThere } from '../backup/swap.ts';
import { attempt, exits } from './connection.ts';

interface Options {
  readonly only: readonly string[];
  readonly check: boolean;
  readonly root: string;
}

export function restoreCommand(): Command {
  return new Command('restore')
    .description(
      'Restores a backup of this or another host. First checks the whole file, then replaces all files or none. The replaced ones are kept beside them. Run it as root: it stops the agent for a moment; containers keep running.',
    )
    .argument('<file>', 'written by `stellwerk backup`')
    .option(
      '--only <path>',
      'restore only this file or folder; can be repeated',
      (path: string, all: readonly string[]) => [...all, path],
      [],
    )
    .option('--check', 'check the file and print what would be replaced, but change nothing', false)
    .option('--root <folder>', 'restore into the system in this folder instead of this host', '/')
    .action((file: string, options: Options) => attempt('restore', () => restore(file, options)));
}

async function restore(file: string, { only, check, root }: Options): Promise<number> {
  const base = resolve(root);
  const passphrase = (await needsPassphrase(file)) ? await askPassphrase(`Passphrase of ${file}: `, false) : null;
  const manifest = await checkBackup(file, passphrase);
  const places = placesOf(manifest, only);
  const say = (line: string): void => void process.stdout.write(`${line}\n`);
  say(
    `${file} is complete: ${manifest.hostname}, ${new Date(manifest.createdMs).toISOString()}, version ${manifest.version}`,
  );
  for (const place of places) say(`${isThere(resolve(base, `.${place}`)) ? 'replaces' : 'creates '}  ${place}`);
  if (check) return exits.fine;
  const services = base === '/' ? hostServices() : noServices;
  const restored = await restoreBackup({ file, passphrase, manifest, base, only, services, nowMs: Date.now() });
  for (const line of doneText(restored, manifest, base)) say(line);
  return restored.failed.length === 0 ? exits.fine : exits.notFine;
}

function doneText({ kept, isSameMachine, failed }: Restored, manifest: Manifest, base: string): readonly string[] {
  const lines = [
    ...kept.map((place) => `kept      ${place}`),
    ...failed.map((problem) => `error     ${problem}`),
    'Everything is restored.',
  ];
  if (isSameMachine) return lines;
  const own = agentOptions(base);
  const ofOld = ['machine-id', 'host', 'hostname', 'name', 'join'].filter((name) => own[name] !== undefined);
  return [
    ...lines,
    `This is another machine than ${manifest.hostname}, so it joins the cluster as a new node. If ${manifest.hostname} does not return, run: stellwerk forget ${manifest.hostname}`,
    ...(ofOld.length === 0
      ? []
      : [`/etc/verwalter/verwalter.yaml is that of the other machine. Check: ${ofOld.join(', ')}`]),
  ];
}
