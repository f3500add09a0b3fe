import type { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { type RemoteOptions, withRemoteOptions } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import { forApp } from '../commands.ts';

export function outdatedCommand(): Command {
  const command = withRemoteOptions(
    forApp('outdated', 'List the images and base images whose tags have moved since the deployment').option(
      '--all',
      'all apps, also in a project folder',
      false,
    ),
    { json: 'print one JSON object for each app' },
  ).action((named: string | undefined, options: RemoteOptions & { readonly all: boolean }) =>
    onCluster('apps outdated', options, async (session) => {
      const { outdated } = await import('./outdated.ts');
      return outdated(session, await session.appOrAll(named, options.all));
    }),
  );
  return withNotes(command, {
    text: [
      'This computer asks the registries, with the logins and mirrors of "stellwerk deploy". It downloads no layers, and does not look for other tags such as a later major version.',
    ],
    exitStatus: [
      ['0', 'no tag has moved'],
      ['1', 'a tag has moved, or the request was refused'],
      ['2', 'wrong arguments, or a mistake in stellwerk.yaml'],
      ['3', 'no agent answered'],
      ['4', 'no tag is known to have moved, but some could not be checked'],
    ],
    examples: [['stellwerk apps outdated --all', 'Check all apps and stages of the cluster.']],
  });
}
