import { Command, Option } from 'commander';
import { datacenterName } from '../../../agent/options/values.ts';
import { withNotes } from '../../../base/command-notes.ts';
import { nameOf, noun } from '../../../cli/program/noun.ts';
import { type RemoteOptions, withRemoteOptions } from '../../../cli/remote/options.ts';
import { onCluster } from '../../../cli/remote/session.ts';
import { type LinkOptions, link, usualPort } from './link.ts';
import { standbyVerbs } from './standby-command.ts';

const preference = 'this-host';
const asksKey = 'If this site has no key yet, joining asks for that of the other one, or reads it from standard input.';
const exitStatus = [
  ['0', 'done'],
  ['1', 'the agent refused the request'],
  ['2', 'wrong options'],
  ['3', 'no agent answered'],
  ['4', 'the settings are stored, but a majority has not confirmed them, or a join has reached no site yet'],
] as const;

type Given = RemoteOptions & { readonly name?: string } & Readonly<Record<'ask' | 'new' | 'dropOld', boolean>>;
type Wish = LinkOptions & { readonly name?: string | undefined };

function verb(name: string, description: string, wishOf: (words: readonly string[], given: Given) => Wish): Command {
  const command = withRemoteOptions(new Command(name).description(description), { preference });
  command.action(() => {
    const given = command.opts<Given>();
    const wish = wishOf(command.args, given);
    return onCluster(nameOf(command), given, (session) => link(session, wish.name, wish), preference);
  });
  return withNotes(command, { exitStatus });
}

export function sitesCommand(): Command {
  const nameHelp = 'name of this site, such as fra';
  const verbs = [
    verb('list', 'Print the settings of this site, and the state of the others', () => ({})),
    verb('name', 'Name this site, and print the key and the command for the others', ([name]) => ({ name })).argument(
      '<name>',
      nameHelp,
      datacenterName,
    ),
    verb('join', 'Link this site to another one', (join, { name }) => ({ join, name }))
      .argument('<host...>', `hosts of the other site: HOST or HOST:PORT (default port: ${usualPort})`)
      .option('--name <name>', `${nameHelp}, if it has none yet`, datacenterName),
    verb('leave', 'Stop connecting to these addresses', (leave) => ({ leave })).argument(
      '<host...>',
      'as given to join',
    ),
    verb('remove', 'Stop listing and replacing a site while it is silent', (forget) => ({ forget })).argument(
      '<name...>',
      'name of the other site',
    ),
    verb('key', 'Print or replace the key of the links', (_, { ask, new: isNew, dropOld }) => ({
      askKey: ask,
      newKey: isNew,
      ...(dropOld && { dropOldKeys: true }),
      printKey: !(ask || isNew || dropOld),
    }))
      .option('--ask', 'ask for a key and use it; the previous keys are still accepted', false)
      .addOption(new Option('--new', 'create a key and use it; the previous keys are still accepted').conflicts('ask'))
      .option('--drop-old', 'accept only the newest key', false),
    verb('off', 'Close all links, and delete the name and the keys', () => ({ off: true })),
    ...standbyVerbs(),
  ];
  return withNotes(noun('sites', 'Link this cluster to those in other data centres', verbs), {
    text: [`The settings reach all hosts. ${asksKey}`],
    examples: [
      ['stellwerk sites name fra', 'In the first site.'],
      ['stellwerk sites join --name ams fra1.example.org fra2.example.org', 'In the second site.'],
      ['stellwerk sites switch shop ams', 'Move an app with "standby: ams" there.'],
    ],
  });
}
