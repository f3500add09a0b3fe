// The grammar of the command line: a noun, then a verb.
import { Command } from 'commander';

/** The verb `list` is the default. */
export function noun(name: string, description: string, verbs: readonly Command[]): Command {
  const command = new Command(`stellwerk ${name}`).description(description);
  for (const verb of verbs) command.addCommand(verb, { isDefault: verb.name() === 'list' });
  return command;
}

/** The words after "stellwerk" that name the command. */
export function nameOf(command: Command): string {
  const { parent } = command;
  return parent === null ? command.name().replace(/^stellwerk /, '') : `${nameOf(parent)} ${command.name()}`;
}

/** Moves the verb before options such as --to. Commander would give it to `list` as a name. */
export function withVerbFirst(command: Command, words: readonly string[]): readonly string[] {
  const options = command.commands.find((each) => each.name() === 'list')?.options ?? [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? '';
    if (command.commands.some((each) => each.name() === word)) return [word, ...words.toSpliced(at, 1)];
    const option = options.find(({ long }) => long === word.split('=')[0]);
    if (option === undefined) break;
    if (option.required && !word.includes('=')) at++;
  }
  return words;
}
