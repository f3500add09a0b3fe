// Suggestions for mistyped commands, where commander makes none.
import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { closest, suggestion } from '../../config/suggest.ts';
import { commandNames } from './names.ts';

export function unknownCommandText(word: string, _args: readonly string[]): string {
  const hint = suggestion(word, [...commandNames, 'help', '--help', '--version']);
  return `stellwerk: there is no command "${word}"${hint}\nFor a list of the commands, run: stellwerk --help\n`;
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
