import { Command, InvalidArgumentError, Option } from 'commander';
import { withNotes } from '../../../base/command-notes.ts';
import { unconfirmedExit } from '../../../client/exits.ts';
import { parseHumanDuration } from '../../../config/duration.ts';
import { tokenRoles } from '../../../http/access/rights.ts';
import { withRemoteOptions } from '../../remote/options.ts';
import { sinceTime, timeForms } from '../../remote/period-options.ts';
import { onCluster } from '../../remote/session.ts';
import { type AllowOptions, change, list } from './people.ts';
import { changesRights } from './wishes.ts';

const preference = 'this-host';

export function allowCommand(): Command {
  const command = withRemoteOptions(
    new Command('stellwerk allow')
      .description('Let a person use the cluster and print a new token for them; without a name, list who may use it')
      .argument('[name]', 'name of the person, which releases, events and the audit log show')
      .argument('[key]', 'file with public SSH keys (Ed25519, ECDSA or RSA); they replace the keys of the person'),
    { preference },
  )
    .addOption(
      new Option(
        '--role <role>',
        'view: read; act: also request actions from the scheduler; admin: everything (default: act, or the role that the person has)',
      ).choices(tokenRoles),
    )
    .option('--apps <names>', 'act on these apps or roles of the scheduler only, such as shop,blog', names)
    .addOption(new Option('--admin', 'the same as --role admin').conflicts('role'))
    .option(
      '--logs [apps]',
      'read the logs of these apps without acting on them (default: all that the person sees)',
      names,
    )
    .option('--no-logs', 'end that right')
    .option('--see-only [apps]', 'see only these apps, and those of --apps and --logs', names)
    .addOption(new Option('--see-all', 'see the whole cluster again').conflicts('seeOnly'))
    .addOption(expiresOption('refuse the token and the keys after this time, such as 90d; or never'))
    .option('--add-key <file>', 'add the public keys of this file; the token stays')
    .option('--remove-key <key>', 'remove the key with this fingerprint or file; the token stays')
    .option('--remove', 'the person may no longer use the cluster', false)
    .option('--stolen', 'also distrust what the removed keys have signed; alone, for the keys removed last', false)
    .option('--since <time>', `with --stolen: only what they have signed since then (${timeForms})`, sinceTime)
    .option('-y, --yes', 'do not ask before --stolen stops apps', false)
    .option(
      '-i, --identity <file>',
      'private key for ssh. It also signs the right to upload to shares other than those of apps',
    )
    .action((name: string | undefined, keyFile: string | undefined, given: Given, self: Command) => {
      // With `implies`, commander would report the implied role as a conflict.
      const options: AllowOptions = given.admin ? { ...given, role: 'admin' } : given;
      const wrong = misuse(name, keyFile, options);
      if (wrong !== null) self.error(`error: ${wrong}`);
      return onCluster(
        'allow',
        options,
        (session) => (name === undefined ? list(session) : change(session, name, keyFile, options)),
        preference,
      );
    });
  return withNotes(command, {
    text: [
      'All hosts hold the list of people. What no option names stays as it is, including the keys. With a key, the person needs no token and uses --to ssh://deploy@HOST.',
      'A new token for the same person replaces the former one. The token itself is not stored: give it to the person, who logs in to the web UI with it or writes it to ~/.config/stellwerk/tokens.',
      'The releases that a removed key has signed stay valid, unless you add --stolen.',
    ],
    exitStatus: [
      ['0', 'done'],
      ['1', 'refused, also if the host does not reach a majority; nothing was changed'],
      ['2', 'wrong options'],
      ['3', 'no agent answered'],
      ['4', unconfirmedExit],
    ],
    examples: [
      ['stellwerk allow anna anna.pub --role admin', 'Let anna administrate the cluster.'],
      ['stellwerk allow bert bert.pub --apps shop,blog --see-only', 'Let bert deploy and see shop and blog only.'],
      ['stellwerk allow cara cara.pub --role view --logs shop', 'Let cara read, including the logs of shop.'],
      ['stellwerk allow bert --add-key desktop.pub', 'Give bert a second key.'],
      ['stellwerk allow bert --remove', 'Refuse the token and the keys of bert on all hosts.'],
      ['stellwerk allow bert new.pub --stolen --since 2d', 'Replace a key that was stolen two days ago.'],
    ],
  });
}

type Given = AllowOptions & { readonly admin?: true };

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

function misuse(name: string | undefined, keyFile: string | undefined, options: AllowOptions): string | null {
  const { role, apps, remove, stolen, since, addKey, removeKey } = options;
  const changesKeys = (addKey ?? removeKey) !== undefined;
  if (name === undefined && (changesRights(options) || changesKeys || remove || stolen))
    return 'the name of the person is missing';
  if (remove && keyFile !== undefined) return '--remove takes no key';
  if (remove && (changesRights(options) || changesKeys)) return '--remove has no other options than --stolen';
  if (keyFile !== undefined && changesKeys)
    return 'a key file replaces all keys; omit it, or --add-key and --remove-key';
  if (since !== undefined && !stolen) return '--since needs --stolen';
  if (apps !== undefined && role !== undefined && role !== 'act')
    return `--apps limits the role act only${role === 'view' ? '; for a viewer, use --see-only' : ''}`;
  return null;
}
