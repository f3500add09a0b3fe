import { existsSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { isPresent } from '../../../../base/is-present.ts';
import { version } from '../../../../base/version.ts';
import { nameOf } from '../../../../cli/program/noun.ts';
import { attempt, exits, UsageError } from '../../../../client/exits.ts';
import { hostnameOf, machineIdOf, rootsOf } from '../../state/host.ts';
import { volumeNotes } from '../../state/left-out.ts';
import { isBelow } from '../../state/manifest.ts';
import { withRecords } from '../../state/volumes.ts';
import { writeBackup } from '../../state/write.ts';
import { askPassphrase } from './passphrase.ts';

interface Options {
  readonly include: readonly string[];
  readonly withHistory: boolean;
  readonly encrypt: boolean;
  readonly root: string;
}

export function backupCommand(): Command {
  return new Command('backup')
    .summary('Save the configuration, keys and state of this host in one file')
    .description(
      'Writes all Stellwerk data on this host into one file: configuration, cluster key and tokens, schedules, shared records and the state of the host. Volumes are saved only with --include; the command names those that it leaves out. Run it as root; the agent can continue to run. The file contains secrets; only its owner can read it.',
    )
    .argument('<file>', 'the new file')
    .option(
      '--include <path>',
      'another file or folder, such as /var/lib/stellwerk/volumes with the volumes of all apps; can be repeated',
      (path: string, all: readonly string[]) => [...all, path],
      [],
    )
    .option('--with-history', 'metrics and the recorded input of the scheduler too', false)
    .option('--encrypt', 'encrypt with a passphrase from the terminal or from standard input', false)
    .option('--root <folder>', 'save the system in this folder instead of this host', '/')
    .action((file: string, options: Options, self: Command) => attempt(nameOf(self), () => backup(file, options)));
}

async function backup(given: string, options: Options): Promise<number> {
  const { backupsCommand } = await import('../command.ts');
  if (backupsCommand().commands.some((command) => command.name() === given))
    throw new UsageError(`did you mean "stellwerk backups ${given}"? For a file with this name, write ./${given}`);
  const file = resolve(given);
  const base = resolve(options.root);
  if (existsSync(file)) throw new Error(`${given} exists already`);
  for (const path of options.include) {
    if (!path.startsWith('/')) throw new Error(`--include ${path}: expected an absolute path`);
    if (!isPresent(resolve(base, `.${path}`))) throw new Error(`--include ${path}: it does not exist`);
  }
  const roots = rootsOf(base, withRecords(base, options.include));
  if (roots.length === 0) throw new Error(`there are no Stellwerk files in ${base}`);
  const around = roots.find((root) => isBelow(file, resolve(base, `.${root}`)));
  if (around !== undefined) throw new Error(`${given} is in ${around}, which is saved: choose another place`);
  const passphrase = options.encrypt ? await askPassphrase('Passphrase: ', true) : null;
  const about = {
    version,
    createdMs: Date.now(),
    hostname: base === '/' ? hostname() : hostnameOf(base),
    machineId: machineIdOf(base),
  };
  const { entries } = await writeBackup(file, { base, roots, withHistory: options.withHistory, passphrase, about });
  const files = entries.filter(({ kind }) => kind === 'file').length;
  process.stdout.write(
    `${given}: ${files} files, ${Math.ceil(statSync(file).size / 1024)} KiB, of ${roots.join(', ')}\n` +
      (passphrase === null ? 'It contains the keys of the cluster in readable form. Keep it in a safe place.\n' : ''),
  );
  for (const line of volumeNotes(base, { entries })) process.stdout.write(`${line}\n`);
  return exits.fine;
}
