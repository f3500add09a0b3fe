import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { Command, InvalidArgumentError, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { formatDuration } from '../../../base/durations.ts';
import { whole } from '../../../base/whole-option.ts';
import { hostIsOffOption } from '../../../cli/apps/host-off.ts';
import { parseMoment } from '../../../cli/apps/volume/time.ts';
import { duration } from '../../../cli/remote/duration-option.ts';
import { type RemoteOptions, withRemoteOptions, withWaiting } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { attempt, exits } from '../../../client/exits.ts';
import { parseInstant } from '../../databases/command/time.ts';
import { type RequestKind, usualKeepWithinMs, usualPolicy } from '../model/api.ts';
import { acceptPresent, changePolicy, forgetBackup, type PolicyOptions, runTasks, setUp, switchOff } from './change.ts';
import type { ExpireOptions } from './direct.ts';
import type { RecoverOptions } from './host/recover.ts';
import { restoreVolumes } from './restore.ts';
import { listBackups, showStatus } from './show.ts';

const environment = [
  ['AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY', 'the keys for S3; on a terminal, the command asks for them'],
  ['AWS_DEFAULT_REGION', 'the region, if the S3 server needs it'],
  ['RESTIC_REST_USERNAME, RESTIC_REST_PASSWORD', 'the login of a REST server'],
  ['RESTIC_PASSWORD', 'the password of the repository'],
] as const;
const repositoryText = 's3:https://HOST/BUCKET, sftp:USER@HOST:/FOLDER, rest:https://HOST/NAME or /FOLDER';

export function backupsCommand(): Command {
  const command = new Command('stellwerk backups').description(
    'Back up the volumes and the state of the cluster to a restic repository, and restore them',
  );
  const add = (name: string, description: string): Command =>
    command.command(name, { isDefault: name === 'list' }).description(description);

  const setup = add('setup', 'Create or open a repository, check it on all hosts, and start the backups');
  withPolicy(withAccess(setup.argument('<repository>', repositoryText)));
  setup.option(
    '--append-only',
    'the server refuses deletions, so the cluster does not prune; detected for rest:',
    false,
  );
  remote(withRemoteOptions(setup), (session, options, [repository = '']) => setUp(session, repository, options));
  withNotes(setup, {
    text: [
      'Without a password, the command generates one for a new repository and prints it once. Keep it outside the cluster: without it, nobody can read the backups. Run the command again to change the credentials.',
      'A folder must be the same storage on all hosts, such as an NFS mount, and belong to the user stellwerk.',
    ],
    environment,
    exitStatus: [
      ['0', 'all available hosts can use the repository'],
      ['1', 'refused; the cluster keeps its settings'],
      ['4', 'backups are on, but some hosts cannot use the repository, or --append-only is not confirmed'],
    ],
    examples: [['stellwerk backups setup s3:https://s3.example.com/backups', 'Back up to a bucket.']],
  });

  remote(withRemoteOptions(add('status', 'Show the repository, and the last backup of each volume')), showStatus);
  const list = add('list', 'List the backups in the repository')
    .argument('[subject]', 'APP, APP/VOLUME or state')
    .option('--all', 'include the backups of other clusters', false);
  remote(withRemoteOptions(list), (session, options, [subject]) => listBackups(session, subject, options));

  const tasks: readonly (readonly [string, RequestKind, string])[] = [
    ['run', 'backup', 'Back up all volumes and the state now'],
    [
      'verify',
      'verify',
      'Read the newest backups back now, compare them with what was saved, and start their databases',
    ],
    ['prune', 'prune', 'Delete the expired backups now, and free their space'],
  ];
  for (const [name, kind, description] of tasks) {
    const task = add(name, description).option('--no-wait', 'do not wait for the result');
    remote(withRemoteOptions(task), (session, options: RemoteOptions & { readonly wait: boolean }) =>
      runTasks(session, kind, options.wait),
    );
  }
  const schedule = withPolicy(add('schedule', 'Change how often backups are made, and how many are kept'));
  remote<PolicyOptions>(withRemoteOptions(schedule), changePolicy);
  remote(withRemoteOptions(add('off', 'End the backups and delete the credentials; the repository stays')), switchOff);

  const expire = add('expire', 'Delete the expired backups of an append-only repository; it needs no cluster')
    .argument('<repository>', repositoryText)
    .option(
      '--keep-within <duration>',
      `keep all backups of this time (default: "${formatDuration(usualKeepWithinMs)}")`,
      duration,
    )
    .option(
      '--drop-stage <name>',
      'of this stage with an expiry, such as shop_pr-12, keep only the backups of --keep-within; can be repeated',
      (name: string, all: readonly string[] = []) => [...all, name],
    )
    .option('--dry-run, --plan', 'print the expired backups, and delete nothing', false)
    .action((repository: string, options: ExpireOptions) =>
      attempt('backups expire', async () => (await import('./direct.ts')).expire(repository, options)),
    );
  withNotes(withAccess(withRetention(expire, 'default')), {
    text: [
      'Run it regularly on a machine outside the cluster that may delete in the repository. It applies to all clusters there.',
      'A compromised cluster can add backups with any time. They cannot displace the backups within --keep-within, nor those of the Mondays and first days of months that --keep-weekly and --keep-monthly cover.',
    ],
    environment,
    exitStatus: [
      ['0', 'done'],
      ['1', 'it failed, for example because a backup has locked the repository'],
      ['4', 'done, but some backups may be forged'],
    ],
    examples: [['stellwerk backups expire /srv/restic/shop --password-file password', 'Prune on the backup server.']],
  });

  const forget = add('forget', 'Delete a backup that retention keeps, or all backups of another cluster')
    .argument('<id>', 'of a backup or a cluster, as "list --all" shows it')
    .option('-y, --yes', 'do not ask', false);
  remote(withRemoteOptions(forget), (session, options, [id = '']) => forgetBackup(session, id, options));

  const accept = add(
    'accept',
    'After a reset to an earlier disk: keep the present data, and let the newer backups expire',
  ).argument('<subject>', 'APP, APP/VOLUME or state');
  remote(withRemoteOptions(accept), (session, _options, [subject = '']) => acceptPresent(session, subject));

  const restore: Command = add('restore', 'Take volumes back to a backup; their present files are kept')
    .argument(
      '<volumes...>',
      'APP for the volumes that it uses, or APP/VOLUME; volumes that share a process can change their host only together',
    )
    .option(
      '--backup <id>',
      'a backup that "list --all" shows, and those of the same moment (default: the newest of this cluster); the log of a database is then replayed only with --at',
    )
    .addOption(atOption((ms) => restore.setOptionValue('instantMs', ms)))
    .option('--host <name>', 'where the volumes continue (default: their present host)')
    .addOption(hostIsOffOption())
    .option('-y, --yes', 'do not ask', false);
  remote(withWaiting(restore), (session, options, volumes) => restoreVolumes(session, volumes, options));

  const recover: Command = add('recover', 'After the loss of all hosts: bring the cluster back on this new host')
    .argument('<repository>', repositoryText)
    .option('--backup <id>', 'the backup of the state (default: the newest one, if the repository has one cluster)')
    .addOption(atOption((ms) => recover.setOptionValue('instantMs', ms)).conflicts('backup'))
    .option('--cluster <id>', 'the cluster, if the repository has several')
    .option('--list', 'print the backups of the state, and change nothing', false)
    .option('--drill', 'a test: no writes to the repository, no jobs, notifications or certificate orders', false)
    .option('--address <ip>', 'address at which other hosts reach this one, if it has several')
    .option('--deadline <duration>', 'how long to wait for the apps (default: "10 min")', duration, 600_000)
    .action((repository: string, options: RecoverOptions) =>
      attempt('backups recover', async () => (await import('./host/recover.ts')).recover(repository, options)),
    );
  recover.on('option:at', (text: string) => recover.setOptionValue('atText', text));
  withNotes(withAccess(recover), {
    text: [
      'Run it as root, in place of "stellwerk setup". It restores keys, people, secrets, certificates, apps, images and volumes, and ends when the apps serve. After an interruption, run the same command again.',
      'With --backup or --at, the volumes also return to that time.',
    ],
    environment,
    exitStatus: [
      ['0', 'all apps serve'],
      ['1', 'it failed or was refused; the message says what to do'],
      ['4', 'the cluster runs, but some apps do not serve yet, or the log of a database has a gap or damage'],
    ],
  });

  command
    .command('export-image', { hidden: true })
    .description('Write a placed image to standard output; the agent runs this for a backup')
    .argument('<directory>', 'of the share')
    .argument('<path>', 'of the image')
    .argument('<id>', 'the digest of its index')
    .action((directory: string, path: string, id: string) =>
      attempt('backups export-image', async () => {
        const { imageStream } = await import('../image.ts');
        await pipeline(Readable.from(imageStream(directory, path, id), { highWaterMark: 1 }), process.stdout);
        return exits.fine;
      }),
    );
  return command;
}

function remote<Options = never>(
  command: Command,
  run: (session: Session, options: Options, words: readonly string[]) => Promise<number>,
): void {
  command.action(() => {
    const options = command.opts<RemoteOptions>();
    return onCluster(`backups ${command.name()}`, options, (session) => run(session, options as Options, command.args));
  });
}

/** The value includes the whole second, as lists show the time of a backup. A log stops where `db restore` does. */
function atOption(onInstant: (ms: number) => void): Option {
  return new Option(
    '--at <time>',
    'take the newest backups, and the log of databases, up to 12:03, "2026-03-01 12:03:10 UTC" or "2h ago"',
  ).argParser((text) => {
    const nowMs = Date.now();
    const moment = parseMoment(text, nowMs);
    if ('ids' in moment)
      throw new InvalidArgumentError('Expected a time. A backup is not chosen by the id of a snapshot.');
    onInstant(parseInstant(text, nowMs));
    return moment.atMs;
  });
}

function withAccess(command: Command): Command {
  return command
    .option('--password-file <file>', 'the first line is the password of the repository')
    .option('--ask-password', 'read the password from the terminal or from standard input', false)
    .option('--ssh-key <file>', 'for SFTP: a private key without a passphrase')
    .option('--known-hosts <file>', 'for SFTP: the key of the server (default: accept the first one)')
    .option('--cacert, --ca-file <file>', 'root certificates for an S3 or REST server with a private authority');
}

function withPolicy(command: Command): Command {
  const every = `time between two backups; at first ${formatDuration(usualPolicy.everyMs)}`;
  return withRetention(command.option('--every <duration>', every, duration), 'at first');
}

function withRetention(command: Command, usual: 'at first' | 'default'): Command {
  const { keepLast, keepDaily, keepWeekly, keepMonthly } = usualPolicy;
  const max = 10_000;
  return command
    .option('--keep-last <count>', `keep the newest backups; ${usual} ${keepLast}`, whole(1, max))
    .option('--keep-daily <count>', `keep the last one of so many days; ${usual} ${keepDaily}`, whole(0, max))
    .option('--keep-weekly <count>', `the same for weeks; ${usual} ${keepWeekly}`, whole(0, max))
    .option('--keep-monthly <count>', `the same for months; ${usual} ${keepMonthly}`, whole(0, max));
}
