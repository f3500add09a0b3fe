// Turns the command that a noun has as a verb into its released form at the top level.

import type { Command } from 'commander';
import { isUsualVerb } from '../../base/usual-verbs.ts';
import { exits } from '../../client/exits.ts';
import { canAsk, confirm } from '../../terminal/ask.ts';
import { type FormerName, formerNames } from './names.ts';

/** What these forms make of their first argument, and the command that lists such things. */
const creations: Partial<Record<FormerName, readonly [what: string, listing: string]>> = {
  allow: ['a person', 'users list'],
  link: ['this site', 'sites list'],
  secret: ['an app', 'secrets list'],
  silence: ['an alert', 'alerts list'],
};

export function asFormer(name: FormerName, command: Command): Command {
  return command
    .name(`stellwerk ${name}`)
    .addHelpText('after', `\nThis is a former form, which keeps working. See: stellwerk ${formerNames[name]} --help`)
    .hook('preAction', () => checkName(name, command));
}

/** Scripts may rely on such a name, so they only get a warning. */
async function checkName(name: FormerName, command: Command): Promise<void> {
  const [what, listing] = creations[name] ?? [];
  const [word = ''] = command.args;
  if (what === undefined || !isUsualVerb(word)) return;
  const meant = ['list', 'ls', 'status', 'show'].includes(word) ? listing : `${listing?.split(' ')[0]} --help`;
  process.stderr.write(`warning: "${word}" is taken as the name of ${what}. You may have meant: stellwerk ${meant}\n`);
  if (!canAsk() || command.opts().yes === true) return;
  await confirm(`Use the name "${word}"?`).catch((error: Error) => {
    process.stderr.write(`stellwerk ${name}: ${error.message}\n`);
    process.exit(exits.notFine);
  });
}
