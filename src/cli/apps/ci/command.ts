import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { expiresOption } from '../../cluster/access/users-command.ts';
import { withRemoteOptions } from '../../remote/options.ts';
import { onCluster } from '../../remote/session.ts';
import { exitStatus } from '../commands.ts';
import type { CiOptions } from './set-up.ts';
import type { Forge } from './workflows.ts';

export function ciCommand(): Command {
  const command = new Command('stellwerk ci')
    .description('Deploy the main branch on each push, and a preview for each pull request')
    .addCommand(forgeCommand('github', 'GitHub Actions'))
    .addCommand(forgeCommand('gitlab', 'GitLab CI'));
  return withNotes(command, {
    examples: [['stellwerk ci github', 'Set up the project in this folder.']],
  });
}

function forgeCommand(forge: Forge, title: string): Command {
  const command = withRemoteOptions(
    new Command(forge)
      .description(`Create two limited keys, and write a workflow for ${title}`)
      .argument('[app]', 'name of the app (default: that of the project folder)'),
  )
    .option('--branch <name>', 'the branch of production (default: that of origin/HEAD, or else the current one)')
    .option('--package-url <url>', 'the Debian package for the runner (default: the variable STELLWERK_DEB_URL there)')
    .addOption(expiresOption('refuse the keys after this time, such as 365d (default: never)'))
    .option('--force', 'replace the workflow and the keys of an earlier run', false)
    .action((app: string | undefined, options: CiOptions) =>
      onCluster(`ci ${forge}`, options, async (session) =>
        (await import('./set-up.ts')).setUpCi(session, forge, await session.appOr(app), options),
      ),
    );
  return withNotes(command, {
    text: [
      'It needs an administrator, and a cluster that ssh:// reaches. One key may act on the app, and the other only on its stages. The workflow accepts only the host key that your own ssh knows.',
    ],
    files: [['~/.config/stellwerk/ci/APP/', 'the private keys; delete them when the repository has them']],
    exitStatus: exitStatus('the keys are allowed, and the workflow is written'),
  });
}
