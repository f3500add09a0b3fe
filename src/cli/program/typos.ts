// Suggestions for mistyped commands and for those of other tools, where commander makes none.
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { closest, suggestion } from '../../config/suggest.ts';
import { commandLine } from './command-lines.ts';
import { commandNames, isCommandName, nounNames } from './names.ts';
import { nameOf } from './noun.ts';
import { taskOf, taskText } from './other-tools.ts';

export async function unknownCommandText(word: string, args: readonly string[]): Promise<string> {
  const start = `stellwerk: there is no command "${word}"`;
  const task = taskOf([word, ...args]);
  const [noun = '', ...verbs] = word.split(':');
  // `releases:diff` is ours, although `releases` is also the spelling of a task.
  if (verbs.length > 0 && isCommandName(noun) && taskOf([word], 2) === undefined)
    return `${start}; did you mean ${[noun, ...verbs].join(' ')}?\n`;
  if (task !== undefined) return `${start}\n${taskText(task)}\n`;
  const meant = await similarCommands(word);
  const hint = meant.length === 0 ? '' : `; did you mean ${meant.join(' or ')}?`;
  return `${start}${hint}\nFor a list of the commands, run: stellwerk --help\n`;
}

/** The word may be a mistyped command, the singular of a noun, or a verb without its noun. */
async function similarCommands(word: string): Promise<readonly string[]> {
  const verbsByNoun = await Promise.all(
    nounNames.map(async (noun) => subcommandsOf(await commandLine(noun)).map((verb) => ({ noun, verb }))),
  );
  const all = verbsByNoun.flat();
  const known = closest(word, [...commandNames, 'help', '--help', '--version', ...all.map(({ verb }) => verb)]);
  if (known === null) return [];
  const withNouns = all.flatMap(({ noun, verb }) => (verb === known ? `${noun} ${verb}` : []));
  if (isCommandName(known) || withNouns.length === 0) return [known];
  return isCommandName(`${word}s`) ? [`${word}s`, ...withNouns] : withNouns;
}

/** What people type in place of our verbs. */
const synonyms: Readonly<Record<string, string>> = {
  ...{ ls: 'list', show: 'list', status: 'list', create: 'add', new: 'add', update: 'change', edit: 'change' },
  ...{ rm: 'remove', delete: 'remove', destroy: 'remove', forget: 'remove', switch: 'use' },
};

/** Null: commander can parse the words. It would take an unknown verb as an argument of `list`. */
export function unknownVerbText(command: Command, [word = '-', ...rest]: readonly string[]): string | null {
  const verbs = subcommandsOf(command);
  if (verbs.length === 0 || word.startsWith('-') || [...verbs, 'help'].includes(word)) return null;
  const noun = nameOf(command);
  const start = `stellwerk ${noun}: there is no verb "${word}"`;
  const task = taskOf([noun, word, ...rest], 2);
  if (task !== undefined) return `${start}\n${taskText(task)}\n`;
  const list = command.commands.find((each) => each.name() === 'list');
  if (list === undefined) return null;
  const takesName = list.registeredArguments.length > 0;
  const synonym = Object.hasOwn(synonyms, word) ? synonyms[word] : undefined;
  const meant = verbs.find((verb) => verb === synonym) ?? closest(word, verbs);
  if (meant === null && takesName && rest[0]?.startsWith('-') !== false) return null;
  const forName = takesName && meant !== null ? `If it is a name, run: stellwerk ${noun} list ${word}\n` : '';
  return `${start}${meant === null ? '' : `; did you mean ${meant}?`}\n${forName}For the verbs, run: stellwerk ${noun} --help\n`;
}

/** Follows the failure of a command that has taken the spelling of another tool as its arguments, such as `scale count 3`. */
export function taskHint(words: readonly string[]): string {
  const task = taskOf(words, 2);
  if (task === undefined) return '';
  return `${task.command} `.startsWith(`stellwerk ${words.slice(0, 2).join(' ')} `) ? '' : `${taskText(task)}\n`;
}

/** Follows commander's message for an option that other tools have. */
export function optionHint(command: Command, message: string): string {
  if (/unknown option '--tail\b/.test(message)) return 'Use --lines N for the last lines, and --follow for new ones.\n';
  const takesApp = ['app', 'name'].includes(command.registeredArguments[0]?.name() ?? '');
  return takesApp && /unknown option '(-a|--app)\b/.test(message) ? 'Name the app as the first argument.\n' : '';
}

/** Removes `help` before an unknown subcommand. Commander then suggests a name instead of printing the whole help. */
export function withoutFutileHelp(command: Command, words: readonly string[]): readonly string[] {
  const [first = '', second] = words;
  const named = (word: string): Command | undefined => command.commands.find((each) => each.name() === word);
  const below = named(first);
  if (below !== undefined) return [first, ...withoutFutileHelp(below, words.slice(1))];
  const isFutile =
    first === 'help' && second !== undefined && !named(second) && closest(second, subcommandsOf(command)) !== null;
  return isFutile ? words.slice(1) : words;
}

/** cantal takes an unknown first word as a file of values. The command still runs, because the file may appear later. */
export function cantalTypoText(cantal: Command, word: string): string {
  const known = [...subcommandsOf(cantal), 'agent', 'help'];
  if (known.includes(word) || word.startsWith('-') || existsSync(`${word}.meta`)) return '';
  const hint = suggestion(word, known);
  return hint === '' ? '' : `cantal: there is no command "${word}"${hint}\n`;
}

function subcommandsOf(command: Command): readonly string[] {
  return command.commands.map((each) => each.name());
}
