import { Command, InvalidArgumentError } from 'commander';
import { appPage, isPage } from '../../../agent/problems/pages.ts';
import { appNamePattern } from '../../../apps/model/names.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { portNumber } from '../local-port.ts';
import { type RemoteOptions, withRemoteOptions } from '../options.ts';
import { onCluster } from '../session.ts';
import type { UiOptions } from './serve.ts';

export function uiCommand(): Command {
  const command = withRemoteOptions(
    new Command('stellwerk ui').description('Open the web UI in a browser, with your name and rights, until Ctrl-C'),
  )
    .argument('[page]', 'the name of an app, a path, or the link of a notification (default: the home page)', pageOf)
    .option('--port <port>', 'the port on 127.0.0.1 (default: any free one)', portNumber, 0)
    .option('--no-browser', 'only print the address')
    .action((page: string | undefined, options: RemoteOptions & UiOptions) =>
      onCluster('ui', options, async (session) => (await import('./serve.ts')).serveUi(session, options, page)),
    );
  return withNotes(command, {
    text: [
      'With ssh://USER@HOST, all traffic goes through the ssh login, and you need no token. The printed address contains a secret that is valid until the command ends. The audit log shows the start and all changes.',
    ],
    exitStatus: [
      ['0', 'ended by Ctrl-C or by "Log out"'],
      ['1', 'refused, or the port is in use'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
    ],
    examples: [
      ['stellwerk ui --to ssh://deploy@web1.example.com', 'Open the web UI of that cluster.'],
      ['stellwerk ui shop', 'Open the page of the app shop.'],
    ],
  });
}

function pageOf(text: string): string {
  const page = appNamePattern.test(text) ? appPage(text) : text.replace(/^https?:\/\/[^/]+\/?/, '/');
  if (!isPage(page)) throw new InvalidArgumentError('Expected the name of an app, or a path such as /alerts.');
  return page;
}
