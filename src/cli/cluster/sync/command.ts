import { Command, InvalidArgumentError, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { attempt } from '../../../client/exits.ts';
import { isImagePath, pathRule } from '../../../sync/image/path.ts';
import type { Wait } from '../../../sync/push/outcome.ts';
import { defaultSyncDir } from '../../../sync/share-names.ts';
import { duration } from '../../remote/duration-option.ts';
import { type RemoteOptions, toOption, withRemoteOptions } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import type { HostOptions } from './host.ts';
import type { PushOptions, Source } from './push.ts';

export function syncCommand(): Command {
  const command = new Command('stellwerk sync').description(
    'Distribute images and other folders to all hosts, peer to peer',
  );
  withUpload(
    command.command('push').description('upload folders, one after the other, and wait until the hosts have them'),
  )
    .argument('<DIR:/SHARE/NAME...>', 'local folder and its path in the cluster', collectSources)
    .option('--replace', 'replace the image at this path; the share must not be append-only', false)
    .addOption(
      new Option('--owners <whose>', 'root: all files belong to root; keep: as in the source')
        .choices(['root', 'keep'])
        .default('root'),
    )
    .action(async (sources: readonly Source[], options: PushOptions) =>
      (await import('./push.ts')).push(sources, options),
    );
  withUpload(command.command('remove').description('remove an image from all hosts as soon as nothing uses it'))
    .argument('<path>', '/SHARE/NAME', imagePath)
    .action(async (path: string, options: PushOptions) =>
      (await import('./push.ts')).push([{ folder: null, path }], options),
    );
  withRemoteOptions(
    command.command('status').description('list the images of a host, or show one image on all hosts'),
    { preference: 'announced-project', json: 'print JSON' },
  )
    .argument('[path]', '/SHARE or /SHARE/NAME', imagePath)
    .action((path: string | undefined, options: RemoteOptions) =>
      onCluster(
        'sync status',
        options,
        async (session) => (await import('./status.ts')).status(session, path, options),
        'announced-project',
      ),
    );
  withRemoteOptions(
    command
      .command('clean')
      .description('apply the retention rules of a host now, and print the reason for each image'),
    { preference: 'this-host' },
  )
    .option('--dry-run, --plan', 'remove nothing', false)
    .action((options: RemoteOptions & { readonly plan: boolean }) =>
      onCluster(
        'sync clean',
        options,
        async (session) => (await import('./status.ts')).clean(session, options),
        'this-host',
      ),
    );
  withHost(command.command('check').description('check the share configs and keys of this host')).action(
    (options: HostOptions) => attempt('sync check', async () => (await import('./host.ts')).check(options)),
  );
  // The unit passes all options of the agent, whose -h is the host.
  withHost(command.command('place').description('verify and write images; started by systemd or by the agent'))
    .option('--cluster-name <name>', 'tickets must name this cluster (default: as the agent)')
    .helpOption('--help', 'print this help')
    .allowUnknownOption()
    .allowExcessArguments()
    .action((options: HostOptions) => attempt('sync place', async () => (await import('./host.ts')).place(options)));
  return withNotes(command, {
    text: [
      'A share is a folder with the same name on several hosts. To define the share /images, write the lines "directory: /srv/images" and "upload-keys: [ci]" to configs/images.yaml, and a public SSH key to keys/ci.key, on each host.',
    ],
    exitStatus: [
      ['0', 'done'],
      ['1', 'refused, or the source changed while it was read; status and check: there is a problem'],
      ['2', 'wrong options, or no usable key'],
      ['3', 'no host answered'],
      ['4', 'the deadline has passed; the hosts continue to fetch from each other'],
      ['130', 'interrupted'],
    ],
    environment: [
      ['STELLWERK_SYNC_KEY', 'text of the private key, if -i is not given; CIRUELA_KEY works too'],
      ['SOURCE_DATE_EPOCH', 'later modification times become this one, so that equal builds have equal ids'],
    ],
    examples: [
      [
        'stellwerk sync push build/root:/images/api-1.3 --to web1',
        'Upload an image once and wait until all hosts have it.',
      ],
      ['stellwerk sync status /images/api-1.3', 'Show its state on each host.'],
    ],
    files: [[`${defaultSyncDir}/`, 'configs/SHARE.yaml, keys/NAME.key and master.key']],
  });
}

function withUpload(command: Command): Command {
  return command
    .addOption(
      toOption('this-host', ' with the share; repeat it to name spare hosts')
        .argParser((text: string, all: readonly string[]) => [...all, text])
        .default([]),
    )
    .option(
      '-i, --identity <file>',
      'private SSH key that signs (default: STELLWERK_SYNC_KEY, the key of the ssh login, ~/.ssh/id_ed25519, ~/.ssh/id_ciruela, the ssh-agent)',
    )
    .option(
      '--wait <nodes>',
      'all available hosts, a number of hosts, or safe: until every piece is on two hosts',
      wait,
      'all',
    )
    .option('--deadline <duration>', 'stop waiting after this time (default: "30 min")', duration, 1_800_000)
    .option('--json', 'print one JSON object per line', false);
}

function withHost(command: Command): Command {
  return command
    .option('--config-dir <dir>', 'folder of verwalter.yaml, the options of the agent', '/etc/verwalter')
    .option('--sync-dir <dir>', 'folder of the share configs and keys (default: as the agent)')
    .option('--lithos-master <file>', 'master config of lithos (default: as the agent)');
}

function imagePath(text: string): string {
  const path = text.replace(/\/+$/, '');
  if (!isImagePath(path)) throw new InvalidArgumentError(pathRule);
  return path;
}

function collectSources(text: string, all: readonly Source[] = []): readonly Source[] {
  const cut = text.lastIndexOf(':');
  if (cut < 1) throw new InvalidArgumentError('expected DIR:/SHARE/NAME, such as build/root:/images/api-1.3');
  return [...all, { folder: text.slice(0, cut), path: imagePath(text.slice(cut + 1)) }];
}

function wait(text: string): Wait {
  if (text === 'all' || text === 'safe') return text;
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('expected all, safe or a number of hosts');
  return Number(text);
}
