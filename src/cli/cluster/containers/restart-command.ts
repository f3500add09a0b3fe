import { Command, Option } from 'commander';
import { appsView } from '../../../apps/deployment/cluster/requests.ts';
import { sandboxOf } from '../../../apps/model/names.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { UsageError } from '../../../client/exits.ts';
import type { RestartWish } from '../../apps/change.ts';
import { withStage } from '../../apps/stage-option.ts';
import { withWaiting } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import type { RestartOptions } from './restart.ts';

export function restartCommand(): Command {
  const command = withWaiting(
    withStage(new Command('stellwerk restart'))
      .description('Restart the matching containers on all hosts, one after the other')
      .argument('[name]', 'APP[/PROCESS[.N]] or SANDBOX[/PROCESS[.N]] (default: the app of the project folder)')
      .option('--host <host>', 'only those on this host')
      .option('--all-at-once', 'do not wait for one before the next', false)
      .option('--yes', 'do not ask before files that look like data are discarded', false)
      .addOption(
        new Option('--fresh', 'also replace instances that keep their written files, and discard these')
          .default(false)
          .conflicts(['host', 'allAtOnce']),
      ),
  ).action((named: string | undefined, options: RestartOptions & RestartWish) =>
    onCluster('restart', options, async (session) => {
      const name = await session.appOr(named);
      const [first, process, ...more] = name.split('/');
      const app = (await appsView(session.cluster, first)).apps?.find((each) => each.name === first);
      const isInPlace = options.host !== undefined || options.allAtOnce || name.includes('.') || more.length > 0;
      if (app !== undefined && !isInPlace)
        return (await import('../../apps/change.ts')).restart(session, app, process, options);
      if (options.fresh) throw new UsageError('--fresh needs an app or one of its processes: APP[/PROCESS]');
      const databases = app?.processes.filter(({ isDatabase }) => isDatabase && process === undefined) ?? [];
      const spared = [...(app?.runs ?? []), ...databases.flatMap(({ instances }) => instances)];
      return (await import('./restart.ts')).restart(
        session,
        app === undefined ? name : sandboxOf(name),
        options,
        spared.map(({ container }) => container),
      );
    }),
  );
  return withNotes(command, {
    text: [
      'A database restarts only if you name its process. Otherwise an app gets new instances of the same release, and each old one stops when its successor is ready. With .N, --host or --all-at-once, its containers are restarted in place.',
      'An instance that has written files outside its volumes is not replaced, and neither is one of Compose. It stops and starts again while the others of its process serve. A single one does not serve meanwhile.',
      'In place, the next container is restarted when the program of the one before has run for 2 s. The command stops at the first that does not come back.',
    ],
    exitStatus: [
      ['0', 'all run again'],
      ['1', 'one did not come back or could not be restarted, or none matches'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
      ['4', 'old instances of the app still run; the output says why'],
    ],
    examples: [
      ['stellwerk restart shop/web', 'Restart all instances of the process "web" of "shop".'],
      ['stellwerk restart shop/web.0 --host node2', 'Restart a single instance.'],
    ],
  });
}
