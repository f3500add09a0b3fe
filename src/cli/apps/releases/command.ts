import type { Command } from 'commander';
import { appNamed, appsView } from '../../../apps/deployment/cluster/requests.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { noun } from '../../program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster, type Session } from '../../remote/session.ts';
import { releaseNumber, releasePattern } from '../arguments.ts';
import { exitStatus, forApp } from '../commands.ts';
import { promoteCommand } from '../deploy/command.ts';
import { releaseLines } from '../status-text.ts';

export function releasesCommand(): Command {
  const verbs = [listCommand(), diffCommand(), promoteCommand()];
  return noun('releases', 'List, compare and promote the releases of an app', verbs);
}

function listCommand(): Command {
  const command = withRemoteOptions(forApp('list', 'List the kept releases of an app, newest first')).action(
    (named: string | undefined, options: RemoteOptions) =>
      onCluster('releases list', options, async ({ cluster, appOr, print }) => {
        const name = await appOr(named);
        const app = appNamed(await appsView(cluster, name), name);
        const lines =
          app.releases.length === 0 ? [`${name} has no releases.`] : [`releases of ${name}`, ...releaseLines(app)];
        print({ app: name, releases: app.releases }, ...lines);
        return exits.fine;
      }),
  );
  return withNotes(command, {
    text: ['"stellwerk rollback" returns to one of them, and "stellwerk releases diff" compares two.'],
    exitStatus: exitStatus('success'),
  });
}

function diffCommand(): Command {
  const command = withRemoteOptions(forApp('diff', 'Show how two releases of an app differ'))
    .argument('[rA]', 'the release to start from (default: the one that served before)', releaseNumber)
    .argument('[rB]', 'the release to compare it with (default: the one that serves)', releaseNumber)
    .action((first: string | undefined, a: number | undefined, b: number | undefined, options: RemoteOptions) =>
      onCluster('releases diff', options, async (session) => {
        const isRelease = first !== undefined && b === undefined && (await meansRelease(session, first));
        const [named, from, to] = isRelease ? [undefined, releaseNumber(first), a] : [first, a, b];
        const { diff } = await import('./diff.ts');
        return diff(session, await session.appOr(named), from, to);
      }),
    );
  return withNotes(command, {
    text: ['Variables and secrets appear by name. The output has none of their values.'],
    exitStatus: exitStatus('compared, with or without differences', 'an image was not available, so more may differ'),
    examples: [
      ['stellwerk releases diff shop', 'Show what the last deployment or rollback has changed.'],
      ['stellwerk releases diff shop r5 r7', 'Show what release 7 has changed since release 5.'],
    ],
  });
}

/** An app may have a name such as r2, so outside its project folder only the cluster can tell. */
async function meansRelease({ cluster, ownApp }: Session, word: string): Promise<boolean> {
  if (!releasePattern.test(word)) return false;
  if ((await ownApp()) !== null) return true;
  if ((await appsView(cluster, word)).apps?.some(({ name }) => name === word)) return false;
  throw new UsageError(`name the app before ${word}, or run this in the folder of a deployed project`);
}
