import { Command } from 'commander';
import { withNotes } from '../../../../base/command-notes.ts';
import { attempt } from '../../../../client/exits.ts';
import { withStage } from '../../../apps/stage-option.ts';
import { withRemoteOptions } from '../../../remote/options.ts';
import { inSession } from '../../../remote/session.ts';
import type { CopyOptions } from './copy.ts';
import { copyRequest } from './paths.ts';

export function cpCommand(): Command {
  const command = withRemoteOptions(
    withStage(new Command('stellwerk cp'))
      .description('Copy a file or a folder to or from a running instance')
      .argument('<source>', 'a path on this computer, or APP[/PROCESS[.N]]:PATH')
      .argument('<destination>', 'the other one of these')
      .option('--host <host>', 'the instance on this host')
      .option('-L, --follow-link', 'if the source is a symbolic link, copy what it points to', false),
  ).action((source: string, destination: string, options: CopyOptions) =>
    attempt('cp', async () => {
      const request = copyRequest(source, destination, process.platform === 'win32');
      const { copy } = await import('./copy.ts');
      return inSession(options, (session) => copy(session, request, options), 'project', true);
    }),
  );
  return withNotes(command, {
    text: [
      'In a project folder, PROCESS:PATH and :PATH are enough. A relative PATH starts in the working folder of the process.',
      'If the destination is a folder, the copy goes into it; FOLDER/. copies only the content of a folder. Existing files are replaced after everything has arrived.',
      'It needs the right to act on the app, and sh and tar in the image. Files outside a volume last only as long as the instance.',
    ],
    exitStatus: [
      ['0', 'copied'],
      ['1', 'not copied; the destination is unchanged'],
      ['2', 'wrong arguments, or a mistake in stellwerk.yaml'],
      ['3', 'no agent answered'],
      ['4', 'only some files may have been replaced, or a file has changed while it was read'],
    ],
    examples: [
      ['stellwerk cp shop/web:/data/report.pdf .', 'Fetch a file from any instance of the process "web".'],
      ['stellwerk cp ./photos/. :/data/uploads', 'In a project folder, add the content of a folder to the app.'],
    ],
  });
}
