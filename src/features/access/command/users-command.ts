import { Command, InvalidArgumentError, Option } from 'commander';
import { type CommandNotes, withNotes } from '../../../base/command-notes.ts';
import { nameOf, noun } from '../../../cli/program/noun.ts';
import { withRemoteOptions } from '../../../cli/remote/options.ts';
import { sinceTime } from '../../../cli/remote/period-options.ts';
import { onCluster } from '../../../cli/remote/session.ts';
import { timeForms } from '../../../cli/remote/time-range.ts';
import { unconfirmedExit } from '../../../client/exits.ts';
import { parseHumanDuration } from '../../../config/duration.ts';
import { tokenRoles } from '../../../http/access/rights.ts';
import { change, list, type PersonOptions } from './people.ts';
import { providerVerb } from './provider.ts';
import { sessionVerbs } from './sessions.ts';
import { changesLogins, changesRights } from './wishes.ts';

const preference = 'this-host';

const nameHelp = 'name of the person, which releases, events and the audit log show';
const keysHelp = 'file with public SSH keys (Ed25519, ECDSA or RSA)';
const logins =
  'With a key, the person needs no token and uses --to ssh://deploy@HOST. The token itself is not stored: give it to the person, who logs in to the web UI with it or writes it to ~/.config/stellwerk/tokens.';
const stillValid = 'The releases that a removed key has signed stay valid, unless you add --stolen.';
const exitStatus = [
  ['0', 'done'],
  ['1', 'refused, also if the host does not reach a majority; nothing was changed'],
  ['2', 'wrong options'],
  ['3', 'no agent answered'],
  ['4', unconfirmedExit],
] as const;

export function usersCommand(): Command {
  const verb = (name: string, description: string, notes: CommandNotes, implied: Partial<PersonOptions>): Command => {
    const command = withRemoteOptions(new Command(name).description(description), { preference });
    if (name !== 'list') withIdentity(command.argument('<name>', nameHelp));
    return withNotes(withAction(command, implied), { ...notes, exitStatus });
  };
  const add = verb(
    'add',
    'Let a person use the cluster, and print a token for them',
    {
      text: [logins],
      examples: [
        ['stellwerk users add anna anna.pub --role admin', 'Let anna administrate the cluster.'],
        [
          'stellwerk users add bert bert.pub --apps shop,blog --see-only',
          'Let bert deploy and see shop and blog only.',
        ],
        ['stellwerk users add cara cara.pub --role view --logs shop', 'Let cara read, including the logs of shop.'],
      ],
    },
    { expected: 'new' },
  );
  const changing = verb(
    'change',
    'Change the rights, keys or token of a person',
    {
      text: ['What no option names stays as it is, including the keys and the token.', stillValid],
      examples: [
        ['stellwerk users change bert --add-key desktop.pub', 'Give bert a second key.'],
        ['stellwerk users change bert new.pub --stolen --since 2d', 'Replace a key that was stolen two days ago.'],
      ],
    },
    { expected: 'known' },
  ).option('--new-token', 'print a new token, and refuse the former one', false);
  const remove = verb('remove', 'Refuse the token and the keys of a person', { text: [stillValid] }, { remove: true });
  const distrust = verb(
    'distrust',
    'Distrust what the keys that were removed last have signed',
    { text: ['If the person may still use the cluster, it also replaces their token.'] },
    { stolen: true },
  );
  return noun('users', 'List, add, change and remove the people who may use the cluster', [
    verb('list', 'List the people with their rights and keys', {}, {}),
    withLogins(withRights(add.argument('[key]', keysHelp))),
    withLogins(
      withTheft(
        withChanges(withRights(changing.argument('[key]', `${keysHelp}; they replace the keys of the person`))),
      ),
    )
      .option('--no-email', 'remove all addresses of the person')
      .option('--no-group', 'remove all groups of the person'),
    withTheft(remove),
    withDistrust(distrust),
    ...sessionVerbs(preference),
    providerVerb(preference),
  ]);
}

function withAction(command: Command, implied: Partial<PersonOptions>): Command {
  return command.action(() => {
    const [name, keyFile] = command.args;
    const given = command.opts<Given>();
    // With `implies`, commander would report the implied role as a conflict.
    const options: PersonOptions = { ...given, ...(given.admin && { role: 'admin' }), ...implied };
    const wrong = misuse(keyFile, options);
    if (wrong !== null) command.error(`error: ${wrong}`);
    return onCluster(
      nameOf(command),
      options,
      (session) => (name === undefined ? list(session) : change(session, name, keyFile, options)),
      preference,
    );
  });
}

function withRights(command: Command): Command {
  const roles = 'view: read; act: also deploy and operate apps; admin: everything (default: act for a new person)';
  return command
    .addOption(new Option('--role <role>', roles).choices(tokenRoles))
    .option('--apps <names>', 'act on these apps only, such as shop,blog', names)
    .addOption(new Option('--admin', 'the same as --role admin').conflicts('role'))
    .option(
      '--logs [apps]',
      'read the logs of these apps without acting on them (default: all that the person sees)',
      names,
    )
    .option('--see-only [apps]', 'see only these apps, and those of --apps and --logs', names)
    .addOption(expiresOption('refuse the token and the keys after this time, such as 90d; or never'));
}

function withLogins(command: Command): Command {
  return command
    .option('--email <addresses>', 'these verified addresses log in as the person, through "users provider"', names)
    .option('--group <names>', 'the members of these groups of the provider get the rights of the person', names);
}

function withChanges(command: Command): Command {
  return command
    .option('--no-logs', 'end the right of --logs')
    .addOption(new Option('--see-all', 'see the whole cluster again').conflicts('seeOnly'))
    .option('--add-key <file>', 'add the public keys of this file; the token stays')
    .option('--remove-key <key>', 'remove the key with this fingerprint or file; the token stays');
}

function withTheft(command: Command): Command {
  return withDistrust(command.option('--stolen', 'also distrust what the removed keys have signed', false));
}

function withDistrust(command: Command): Command {
  return command
    .option('--since <time>', `distrust only what stolen keys have signed since then (${timeForms})`, sinceTime)
    .option('-y, --yes', 'do not ask before apps stop, or before the only administrator loses access', false);
}

function withIdentity(command: Command): Command {
  return command.option(
    '-i, --identity <file>',
    'private key for ssh. It also signs the right to upload with "stellwerk sync push"',
  );
}

type Given = PersonOptions & { readonly admin?: true };

function names(text: string): readonly string[] {
  return text.split(',');
}

export function expiresOption(description: string): Option {
  return new Option('--expires <duration>', description).argParser((text) => {
    if (text === 'never') return text;
    const parsed = parseHumanDuration(text);
    // A number without a unit may be meant as days.
    if ('ms' in parsed && /[a-z]/.test(text) && parsed.ms > 0) return Math.round(parsed.ms);
    throw new InvalidArgumentError('Expected a duration such as 12h or 90d, or never.');
  });
}

function misuse(keyFile: string | undefined, options: PersonOptions): string | null {
  const { role, apps, stolen, since, addKey, removeKey } = options;
  const changesKeys = (addKey ?? removeKey) !== undefined;
  if (keyFile !== undefined && changesKeys)
    return 'a key file replaces all keys; omit it, or --add-key and --remove-key';
  const isChange =
    changesRights(options) ||
    changesKeys ||
    keyFile !== undefined ||
    stolen ||
    options.newToken ||
    changesLogins(options);
  if (options.expected === 'known' && !isChange) return 'name a key file, or an option that says what to change';
  if (since !== undefined && !stolen) return '--since needs --stolen';
  if (apps !== undefined && role !== undefined && role !== 'act')
    return `--apps limits the role act only${role === 'view' ? '; for a viewer, use --see-only' : ''}`;
  return null;
}
