// The verbs of `users` for the sessions of browsers.

import { Command } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { counted } from '../../../base/quantities.ts';
import { utcText } from '../../../base/time-text.ts';
import { exitStatus } from '../../../cli/apps/commands.ts';
import { type Preference, type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster, type Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { aligned } from '../../../terminal/table.ts';
import { endingDoubts } from '../sessions/api.ts';

export function sessionVerbs(preference: Preference): readonly Command[] {
  const sessions = withRemoteOptions(new Command('sessions'), { preference })
    .description('List the browsers that are logged in to the web UI')
    .argument('[name]', 'a person (default: you, or everybody for an administrator)')
    .action((name: string | undefined, options: RemoteOptions) =>
      onCluster('users sessions', options, (session) => list(session, name), preference),
    );
  const logout = withRemoteOptions(new Command('logout'), { preference })
    .description('End the sessions and the unused login links of a person')
    .argument('[name]', 'an administrator can name somebody else (default: you)')
    .option('--session <id>', 'end only this session')
    .action((name: string | undefined, options: RemoteOptions & { readonly session?: string }) =>
      onCluster('users logout', options, (session) => end(session, name, options.session), preference),
    );
  return [
    withNotes(sessions, {
      text: ['A browser can have been used up to an hour after RENEWED. "stellwerk ui" needs no session.'],
      exitStatus: exitStatus('success'),
    }),
    withNotes(logout, {
      text: ['The token and the keys of the person stay valid.'],
      exitStatus: exitStatus('done', 'some hosts still accept the sessions'),
      examples: [['stellwerk users logout bert', 'Log bert out in all browsers, after the loss of his phone.']],
    }),
  ];
}

async function list({ cluster, print }: Session, name: string | undefined): Promise<number> {
  const view = await call(cluster, 'GET /v1/sessions', { query: { name, all: name === undefined } });
  const rows = view.sessions.map((each) => [
    each.name,
    each.id,
    each.browser,
    each.address,
    utcText(each.sinceMs),
    utcText(each.usedMs),
  ]);
  print(
    view,
    ...(rows.length === 0
      ? ['No sessions.']
      : aligned([['NAME', 'SESSION', 'BROWSER', 'FROM', 'LOGIN', 'RENEWED'], ...rows])),
  );
  return exits.fine;
}

async function end({ cluster, print }: Session, name: string | undefined, id: string | undefined): Promise<number> {
  const view = await call(cluster, 'POST /v1/sessions/end', { body: { name, id } });
  const doubts = endingDoubts(view);
  print(
    view,
    `Ended ${counted(view.count, 'session')} of ${view.name}${id === undefined ? ', and any unused login links' : ''}.`,
    ...doubts,
  );
  return doubts.length === 0 ? exits.fine : exits.partly;
}
