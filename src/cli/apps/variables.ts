import { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { type RemoteOptions, withRemoteOptions } from '../remote/options.ts';
import { onCluster } from '../remote/session.ts';
import { releaseNumber } from './arguments.ts';
import { exitStatus } from './commands.ts';
import { withStage } from './stage-option.ts';

export function variablesCommand(): Command {
  const command = withRemoteOptions(
    withStage(new Command('variables'))
      .description('List the environment variables of the processes and jobs of an app')
      .argument('[app]', 'APP or APP/PROCESS; in a project folder also PROCESS (default: the app of the folder)')
      .option('--release <rN>', 'a kept release instead of the one that serves', releaseNumber),
  ).action((word: string | undefined, options: RemoteOptions & { readonly release?: number }) =>
    onCluster('apps variables', options, async (session) => {
      const { listVariables } = await import('./variables/list.ts');
      return listVariables(session, word, options.release);
    }),
  );
  return withNotes(command, {
    text: [
      'The source "release" stands for stellwerk.yaml, the Compose file, the image and the defaults; "stellwerk deploy --plan" tells them apart. "cluster" sets the addresses of the app and of its processes.',
      'Secrets and the values of env files appear by name only. Other values need the right to act on the app.',
      'To change a variable, edit "environ" in stellwerk.yaml and deploy, or use "stellwerk secrets set".',
    ],
    exitStatus: exitStatus('success', 'the variables of some processes could not be read'),
    examples: [['stellwerk apps variables shop/worker', 'List what the process "worker" gets.']],
  });
}
