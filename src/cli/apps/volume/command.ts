import { Command, Option } from 'commander';
import type { Moment } from '../../../apps/storage/model/choose.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { nameOf, noun } from '../../program/noun.ts';
import { type RemoteOptions, withRemoteOptions, withWaiting } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import { exitStatus, moveCommand } from '../commands.ts';
import { hostIsOffOption } from '../host-off.ts';
import { withStage } from '../stage-option.ts';
import { exportVolume, fetchPath, importVolume, type ReadOptions } from './files.ts';
import { list, listSnapshots, takeSnapshots } from './list.ts';
import { discard, remove, rename, unremove } from './naming.ts';
import { purge } from './purge.ts';
import { type ReplaceOptions, restore } from './restore.ts';
import { parseMoment } from './time.ts';

const oneVolume = 'APP/VOLUME; in a project folder, VOLUME';
const someVolumes = 'APP/VOLUME, or APP for all its volumes; in a project folder, VOLUME';
const encryption = 'The files travel only over encrypted connections: use --to ssh://USER@HOST, or run this on a host.';
const times =
  'Times are in the time zone of this machine, unless they end with UTC, Z or an offset. A time selects the last snapshot up to it, and a date alone means its beginning.';

function atOption(more = ''): Option {
  return new Option(
    '--at <time>',
    `12:03, "2026-03-01 12:03", "10min ago", now, or the id of a snapshot${more}`,
  ).argParser((text) => parseMoment(text, Date.now()));
}

function asking(command: Command): Command {
  return withWaiting(command.option('-y, --yes', 'do not ask; required without a terminal', false));
}

function listCommand(): Command {
  const command: Command = new Command('list')
    .description('List volumes with their size, host, copies, snapshots and last backup')
    .argument('[app]', 'name of the app (default: that of the project folder, or all apps)')
    .option('--all', 'all apps, also in a project folder', false)
    .action((app: string | undefined, options: RemoteOptions & { readonly all: boolean }) =>
      onCluster(nameOf(command), options, async (session) => list(session, await session.appOrAll(app, options.all))),
    );
  return withNotes(withRemoteOptions(command), { exitStatus: exitStatus('success') });
}

function snapshotsCommand(): Command {
  const command: Command = new Command('snapshots')
    .description('List the snapshots of a volume on all hosts')
    .argument('<volume>', oneVolume)
    .action((word: string, options: RemoteOptions) =>
      onCluster(nameOf(command), options, (session) => listSnapshots(session, word)),
    );
  return withNotes(withRemoteOptions(command), { exitStatus: exitStatus('success') });
}

function snapshotCommand(): Command {
  const command: Command = new Command('snapshot')
    .description('Take a snapshot now; the programs keep running')
    .argument('[volume...]', `${someVolumes} (default: all volumes of the project)`)
    .action((words: readonly string[], options: RemoteOptions) =>
      onCluster(nameOf(command), options, (session) => takeSnapshots(session, words)),
    );
  return withNotes(withRemoteOptions(command), {
    text: ['It is kept for a week.'],
    exitStatus: exitStatus('each volume has its snapshot', 'some volumes have none'),
    examples: [['stellwerk volumes snapshot shop', 'Take snapshots of all volumes of shop together.']],
  });
}

const notReady = 'not finished within the deadline, or a process is not ready afterwards';

function restoreCommand(): Command {
  const command: Command = new Command('restore')
    .description('Return volumes to an earlier state; the present one is kept')
    .argument('<volume...>', someVolumes)
    .addOption(atOption('; several ids with commas').makeOptionMandatory())
    .addOption(hostIsOffOption())
    .action((words: readonly string[], options: ReplaceOptions & { readonly at: Moment }) =>
      onCluster(nameOf(command), options, (session) => restore(session, words, options)),
    );
  return withNotes(asking(command), {
    text: [
      'The processes with the volume stop, and start again with the files of the snapshot. The command prints how to undo this, which is possible for a week.',
      times,
    ],
    exitStatus: exitStatus('the processes run with the restored files', notReady),
    examples: [
      ['stellwerk volumes restore shop/data --at 12:03', 'Return to the last snapshot up to 12:03.'],
      ['stellwerk volumes restore shop --at "10min ago"', 'Restore all volumes of shop together.'],
    ],
  });
}

function fetchCommand(): Command {
  const command: Command = new Command('fetch')
    .description('Copy a file or folder from a volume or one of its snapshots')
    .argument('<volume>', oneVolume)
    .argument('<path>', 'its path in the volume, not in the container')
    .argument('[destination]', 'a new name, a folder, or - for standard output (default: this folder)')
    .addOption(atOption(' (default: the present files)'))
    .action(() => {
      const options = command.opts<ReadOptions>();
      return onCluster(nameOf(command), options, (session) => fetchPath(session, command.args, options));
    });
  return withNotes(withRemoteOptions(command), {
    text: ['It overwrites nothing, and needs the program tar.', encryption, times],
    exitStatus: exitStatus('the copy is complete'),
    examples: [['stellwerk volumes fetch shop/uploads logos/a.png --at "1h ago"', 'Get a deleted file as a.png.']],
  });
}

function exportCommand(): Command {
  const command: Command = new Command('export')
    .description('Write a volume or one of its snapshots as a tar archive')
    .argument('<volume>', oneVolume)
    .argument('[file]', 'a new file, or - for standard output', '-')
    .addOption(atOption(' (default: the present files)'))
    .action((word: string, file: string, options: ReadOptions) =>
      onCluster(nameOf(command), options, (session) => exportVolume(session, word, file, options)),
    );
  return withNotes(withRemoteOptions(command), {
    text: [
      'The archive shows one moment, and has the owners as the container sees them. The programs keep running. If the volume can have no snapshots, stop them first.',
      encryption,
      times,
    ],
    exitStatus: exitStatus('the archive is complete'),
    examples: [['stellwerk volumes export shop/data | zstd > data.tar.zst', 'Save the present files.']],
  });
}

function importCommand(): Command {
  const command: Command = new Command('import')
    .description('Replace the files of a volume with a tar archive, or create a volume from one')
    .argument('<volume>', oneVolume)
    .argument('[file]', 'the archive, plain or compressed with gzip or zstd; - for standard input', '-')
    .option('--host <name>', "the host for the volume (default: its present one, or that of the app's other volumes)")
    .option('--allow-empty', 'accept an archive that has no files, or only folders', false)
    .addOption(hostIsOffOption())
    .action((word: string, file: string, options: ReplaceOptions & { readonly host?: string }) =>
      onCluster(nameOf(command), options, (session) => importVolume(session, word, file, options)),
    );
  return withNotes(asking(command), {
    text: [
      'The processes with the volume stop only after the whole archive has arrived. The command prints how to undo the import, which is possible for a week.',
      encryption,
    ],
    exitStatus: exitStatus('the processes run with the imported files', notReady),
    examples: [
      ['stellwerk volumes import shop/data data.tar.zst', 'Replace the files.'],
      [
        'tar -C pgdata -c . | stellwerk volumes import shop/data --host web1',
        'Bring data in before the first deployment.',
      ],
    ],
  });
}

const repeat = 'done in part; run the command again';

function renameCommand(): Command {
  const command: Command = new Command('rename')
    .description('Give a volume another name; its snapshots and copies follow')
    .argument('<volume>', oneVolume)
    .argument('<new-name>', 'its new name in the same app')
    .action((word: string, to: string, options: ReplaceOptions) =>
      onCluster(nameOf(command), options, (session) => rename(session, word, to, options)),
    );
  return withNotes(asking(command), {
    text: [
      'The processes with the volume stop until you deploy a release with the new name. Releases with the old name are refused, also in a rollback, until you rename the volume back.',
    ],
    exitStatus: exitStatus('the volume has its new name', repeat),
    examples: [
      ['stellwerk volumes rename data pgdata && stellwerk deploy', 'After changing the name in stellwerk.yaml.'],
    ],
  });
}

function removeCommand(): Command {
  const command: Command = new Command('remove')
    .description('Remove a volume that no process uses; this can be undone for a week')
    .argument('<volume>', oneVolume)
    .option('--undo', 'bring a removed volume back, also after "stellwerk apps remove --volumes"', false)
    .addOption(new Option('--snapshot <id>', 'delete only this snapshot, at once and for good').conflicts('undo'))
    .addOption(
      new Option('--purge', 'delete what is left of a removed volume, at once and for good').conflicts([
        'undo',
        'snapshot',
      ]),
    )
    .action(
      (
        word: string,
        options: ReplaceOptions & { readonly undo: boolean; readonly snapshot?: string; readonly purge?: true },
      ) =>
        onCluster(nameOf(command), options, (session) => {
          if (options.purge) return purge(session, word, options);
          if (options.snapshot !== undefined) return discard(session, word, options.snapshot, options);
          return (options.undo ? unremove : remove)(session, word, options);
        }),
    );
  return withNotes(asking(command), {
    text: [
      'Its files, snapshots and copies take up space until the week has passed, or until you run this again with --purge.',
    ],
    exitStatus: exitStatus('done', repeat),
    examples: [['stellwerk volumes remove shop/cache --undo', 'Get the volume back.']],
  });
}

export function volumesCommand(): Command {
  const subcommands = [
    ...[listCommand, snapshotsCommand, snapshotCommand, restoreCommand, fetchCommand],
    ...[exportCommand, importCommand, renameCommand, removeCommand],
  ];
  const verbs = [...subcommands.map((make) => withStage(make())), moveCommand()];
  const command = noun('volumes', 'List, restore, export, move and remove the volumes of apps', verbs);
  return withNotes(command, {
    text: ['Everybody who may read can use list and snapshots. The other commands need the right to act on the app.'],
    examples: [
      ['stellwerk volumes list', 'Show where the data is, and how well it is protected.'],
      ['stellwerk volumes restore shop/data --at 12:03', 'Undo a mistake.'],
    ],
  });
}
