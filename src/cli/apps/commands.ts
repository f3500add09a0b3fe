import { Command } from 'commander';
import { measuredApps, usageOf } from '../../apps/deployment/cluster/requests.ts';
import { production } from '../../apps/model/stages.ts';
import { type CommandNotes, withNotes } from '../../base/command-notes.ts';
import { attempt, exits } from '../../client/exits.ts';
import { plainText } from '../../terminal/plain.ts';
import { nameOf } from '../program/noun.ts';
import { type RemoteOptions, withRemoteOptions, withWaiting } from '../remote/options.ts';
import { inSession, onCluster, type Session } from '../remote/session.ts';
import { watch } from '../remote/watch.ts';
import { countsOf, releaseNumber, releasePattern } from './arguments.ts';
import { type RemoveOptions, remove, type ScaleOptions, scale, setPause } from './change.ts';
import type { RollbackOptions } from './deploy/rollback.ts';
import { hostIsOffOption } from './host-off.ts';
import type { MoveOptions } from './move.ts';
import { moveNamed } from './move-scope.ts';
import { type StageOptions, withStage } from './stage-option.ts';
import { topLines } from './status-text.ts';
import { detailLines, detailSeconds } from './top-details.ts';

export function forApp(name: string, description: string, staged: (command: Command) => Command = withStage): Command {
  return staged(new Command(name))
    .description(description)
    .argument('[app]', 'name of the app (default: that of the project folder)');
}

export function exitStatus(done: string, partly?: string): NonNullable<CommandNotes['exitStatus']> {
  return [
    ['0', done],
    ['1', 'not done'],
    ['2', 'wrong arguments, or a mistake in stellwerk.yaml'],
    ['3', 'no agent answered, or there is no leader'],
    ...(partly === undefined ? [] : [['4', partly] as const]),
  ];
}

export function scaleCommand(): Command {
  const command: Command = withWaiting(
    forApp('stellwerk scale', 'Change the number of instances, and wait until they are ready'),
  )
    .argument('[PROCESS=N...]', 'the new numbers; auto returns to stellwerk.yaml')
    .option('-y, --yes', 'do not ask before files that look like data are discarded', false)
    .action((first: string | undefined, rest: readonly string[], options: ScaleOptions) =>
      attempt('scale', async () => {
        const [named, words] = first?.includes('=') ? [undefined, [first, ...rest]] : [first, rest];
        const counts = countsOf(words);
        const run = async (session: Session): Promise<number> =>
          scale(session, await session.appOr(named), counts, options);
        return inSession(options, run, 'project', true);
      }),
    );
  return withNotes(command, {
    text: ['The number also overrides a range. It holds until PROCESS=auto, or until a release changes "instances".'],
    exitStatus: exitStatus(
      'all instances are ready',
      'some have no place or are not ready; the scheduler keeps trying',
    ),
    examples: [
      ['stellwerk scale shop web=6 worker=0', 'Run six instances of web, and stop the workers.'],
      ['stellwerk scale shop web=auto', 'Let web follow its manifest again.'],
    ],
  });
}

export function rollbackCommand(): Command {
  const command: Command = withRemoteOptions(
    forApp('stellwerk rollback', 'Return to an earlier release, without prepare and without watching it'),
  )
    .argument(
      '[rN]',
      'a release that "stellwerk status APP" lists (default: the one that served before)',
      releaseNumber,
    )
    .option('--with-data', 'also return the volumes to the time when that release was replaced', false)
    .option('--with-secrets', 'also give the secrets the values that they had in that release', false)
    .option('-y, --yes', 'do not ask before files are replaced or published, or a volume is left unused', false)
    .action((first: string | undefined, second: number | undefined, options: RollbackOptions) => {
      const run = async (session: Session): Promise<number> => {
        const isRelease =
          second === undefined &&
          first !== undefined &&
          releasePattern.test(first) &&
          (await session.ownApp()) !== null;
        const [named, to] = isRelease ? [undefined, releaseNumber(first)] : [first, second];
        const { runRollback } = await import('./deploy/rollback.ts');
        return runRollback(session, await session.appOr(named), to, options);
      };
      return attempt('rollback', () =>
        inSession(options, run, 'project', true).catch((error: Error) => {
          // Scripts read the same events as from deploy.
          if (options.json) process.stdout.write(`${JSON.stringify({ kind: 'error', message: error.message })}\n`);
          throw error;
        }),
      );
    });
  return withNotes(command, {
    text: [
      'The code gets the present secrets, basic-auth, allow and login, and releases that differ only in secrets are skipped. Without --with-data, volumes and the changes made by "prepare" stay as they are.',
      'With --with-data, all later writes leave the volumes. They are kept as a snapshot for a week, and the command prints how to get them back.',
    ],
    exitStatus: exitStatus('the release serves', 'it serves in part; the output says why'),
    examples: [
      ['stellwerk rollback shop r7', 'Let release 7 serve again.'],
      ['stellwerk rollback shop --with-data', 'Undo the last deployment and its migration.'],
    ],
  });
}

export function topCommand(): Command {
  const command: Command = withRemoteOptions(
    forApp('top', 'Print requests, errors, response time, memory and CPU by process, every 2 s')
      .option('--all', 'all apps, also in a project folder', false)
      .option('--once', 'print it once; the default if the output is not a terminal', false),
  ).action((named: string | undefined, options: RemoteOptions & { readonly once: boolean; readonly all: boolean }) =>
    onCluster(nameOf(command), options, async ({ cluster, appOrAll }) => {
      const only = await appOrAll(named, options.all);
      const text = async (): Promise<string> => {
        const [{ apps }, longer] = await Promise.all([
          measuredApps(cluster, only, 10),
          only === null || options.json ? null : usageOf(cluster, only, detailSeconds),
        ]);
        if (!options.json) return plainText([...topLines(apps), ...detailLines(longer)]);
        return apps.map(({ name, usage }) => `${JSON.stringify({ app: name, usage })}\n`).join('');
      };
      if (process.stdout.isTTY && !options.once) return watch(text, options.json);
      process.stdout.write(await text());
      return exits.fine;
    }),
  );
  return withNotes(command, {
    text: [
      'The table covers all hosts and the last 10 s. For one app, the percentiles of the response time, the status classes, and the slowest and most failing paths of the last 5 minutes follow.',
      'For the processes of one host, use "cantal top".',
    ],
    exitStatus: exitStatus('success'),
  });
}

const lateRouters = 'some hosts have not applied it yet';

export function pauseCommand(): Command {
  const command: Command = withRemoteOptions(
    forApp('pause', 'Answer all requests with a maintenance page and status 503; processes and jobs continue').option(
      '--message <text>',
      'text for the page',
    ),
  ).action((named: string | undefined, options: RemoteOptions & { readonly message?: string }) =>
    onCluster(nameOf(command), options, async (session) =>
      setPause(session, await session.appOr(named), options.message ?? ''),
    ),
  );
  return withNotes(command, {
    exitStatus: exitStatus('the app is paused', lateRouters),
    examples: [
      ['stellwerk apps pause shop --message "Back at 14:00"', 'Show this text until "stellwerk apps resume shop".'],
    ],
  });
}

export function resumeCommand(): Command {
  const command: Command = withRemoteOptions(forApp('resume', 'Pass requests to a paused app again')).action(
    (named: string | undefined, options: RemoteOptions) =>
      onCluster(nameOf(command), options, async (session) => setPause(session, await session.appOr(named), null)),
  );
  return withNotes(command, { exitStatus: exitStatus('the app gets requests', lateRouters) });
}

export function removeCommand(): Command {
  const command: Command = withWaiting(
    withStage(new Command('remove'))
      .description('Stop an app, forget its releases, and free its domains and ports')
      .argument('[app]', 'name of the app; in its project folder, it is optional only with --stage')
      .option(
        '--volumes',
        'also delete the data in its volumes; "stellwerk volumes list" shows if that can be undone',
        false,
      )
      .option('-y, --yes', 'do not ask before volumes are deleted, or files that look like data are discarded', false),
  ).action((app: string | undefined, options: RemoveOptions & StageOptions, self: Command) => {
    if (app === undefined && (options.stage ?? production) === production)
      self.error("error: missing required argument 'app'");
    return onCluster(nameOf(command), options, async (session) => remove(session, await session.appOr(app), options));
  });
  return withNotes(command, {
    text: [
      'Without --volumes, the next app with this name gets the volumes. It always gets the secrets, because a restored backup may need them. --volumes also works after the removal. The stages of an app stay until they are removed themselves.',
    ],
    exitStatus: exitStatus(
      'the app is removed',
      'the removal continues after the deadline, or on a host without its agent',
    ),
  });
}

export function moveCommand(): Command {
  const command: Command = withWaiting(
    withStage(new Command('move'))
      .description('Move volumes with their data to another host, or continue lost ones from their copy')
      .argument(
        '[name]',
        'APP/PROCESS, APP/VOLUME, or APP for all its lost volumes; in a project folder, PROCESS or VOLUME',
      )
      .argument('[host]', 'its new host, or its present one; default: the host with the newest copy')
      .option('--from <host>', 'continue all lost volumes of this host')
      .addOption(hostIsOffOption())
      .option('--use-copy', 'continue with the files on that host even if they are outdated or damaged', false)
      .option('--empty', 'start with an empty volume; files on that host are kept as an old copy', false)
      .option('--force', 'do not take the data along: start empty, or with a current copy on that host', false)
      .option('-y, --yes', 'do not ask before --force, --empty or --use-copy leaves data behind', false),
  ).action((name: string | undefined, host: string | undefined, options: MoveOptions & { readonly from?: string }) =>
    onCluster(nameOf(command), options, (session) => moveNamed(session, { name, host }, options)),
  );
  return withNotes(command, {
    text: [
      'The data is copied while the process runs. Then the process stops, the rest is sent, and it starts on the new host. Running jobs with these volumes may finish first, until the deadline. The move continues if the command is interrupted; a move to the present host cancels it.',
      'A lost volume continues from its copy, and the command states up to when data is present. Its lost host must be off: the command tries to reach it, and then asks. A current folder that you have restored or copied to the host comes first. The data on the old host is not deleted.',
    ],
    exitStatus: exitStatus(
      'the process is ready on the new host',
      'it is assigned to the new host but not ready, or only some volumes continue',
    ),
    examples: [
      ['stellwerk volumes move wiki/db web3', 'Move the database with its data to web3.'],
      ['stellwerk volumes move wiki', 'Continue all lost volumes of wiki from their newest copies.'],
      ['stellwerk volumes move --from web3', 'Do the same for all volumes of the lost host web3.'],
      ['stellwerk volumes move wiki/db web1 --empty', 'Give up the missing data of web1, and start there again.'],
    ],
  });
}
