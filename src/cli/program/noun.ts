// The grammar of the command line: a noun, then a verb.
import { Command } from 'commander';

/** The verb `list` is the default. */
export function noun(name: string, description: string, verbs: readonly Command[]): Command {
  const command = new Command(`stellwerk ${name}`).description(description);
  for (const verb of verbs) command.addCommand(verb, { isDefault: verb.name() === 'list' });
  return command;
}

/** The words after "stellwerk" by which the command was called, which differ for a former form. */
export function nameOf(command: Command): string {
  const { parent } = command;
  return parent === null ? command.name().replace(/^stellwerk /, '') : `${nameOf(parent)} ${command.name()}`;
}
