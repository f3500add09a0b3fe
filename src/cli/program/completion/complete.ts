import type { Command, Option } from 'commander';

/** A possible completion of a word. For an empty list, the shell offers file names. */
export interface Candidate {
  readonly word: string;
  readonly about: string;
}

/** An argument or option whose possible values are known only on the host. */
export interface Asked {
  /** The command, such as "lithos switch". */
  readonly path: string;
  /** `SANDBOX` for an argument <SANDBOX>, `--sandbox` for an option. */
  readonly name: string;
  /** The arguments before it. */
  readonly words: readonly string[];
  /** Values of the options before it, by long name. */
  readonly options: ReadonlyMap<string, string>;
}

export type NamesOf = (asked: Asked) => Promise<readonly string[]>;

function valued(option: Option): boolean {
  return option.required || option.optional;
}
function longOf(option: Option): string {
  return option.long ?? option.short ?? '';
}

/** The possible completions of `current` after the words `before`. */
export async function complete(
  program: Command,
  before: readonly string[],
  current: string,
  namesOf: NamesOf,
): Promise<readonly Candidate[]> {
  const state = read(program, before);
  const candidates = await candidatesOf(state, current, namesOf);
  return candidates.filter(({ word }) => word.startsWith(current));
}

interface State {
  readonly command: Command;
  readonly path: string;
  readonly words: readonly string[];
  readonly options: ReadonlyMap<string, string>;
  /** The option whose value comes next. */
  readonly open: Option | null;
  /** The rest belongs to another program or follows `--`. */
  readonly foreign: boolean;
}

function read(program: Command, before: readonly string[]): State {
  let command = program;
  let path = program.name();
  let words: string[] = [];
  let options = new Map<string, string>();
  let open: Option | null = null;
  let foreign = false;
  for (const word of before) {
    if (open !== null) {
      options.set(longOf(open), word);
      open = null;
    } else if (foreign) {
      words.push(word);
    } else if (word === '--') {
      foreign = true;
    } else if (word.startsWith('-') && word !== '-') {
      const [name = '', value] = word.split(/=(.*)/s);
      const option = optionsOf(command).find(({ long, short }) => long === name || short === name);
      if (value === undefined && option !== undefined && valued(option)) open = option;
      else options.set(option === undefined ? name : longOf(option), value ?? '');
    } else {
      const below = words.length === 0 ? command.commands.find((each) => each.name() === word) : undefined;
      if (below === undefined) words.push(word);
      else {
        command = below;
        path = `${path} ${word}`;
        words = [];
        options = new Map();
      }
    }
  }
  return { command, path, words, options, open, foreign };
}

function optionsOf(command: Command): readonly Option[] {
  return command.createHelp().visibleOptions(command);
}

async function candidatesOf(state: State, current: string, namesOf: NamesOf): Promise<readonly Candidate[]> {
  const { command, path, words, options, open, foreign } = state;
  const valuesOf = async (option: Option): Promise<readonly string[]> =>
    option.argChoices ?? namesOf({ path, name: longOf(option), words, options });
  if (open !== null) return (await valuesOf(open)).map(plain);
  if (!foreign && current.startsWith('--') && current.includes('=')) {
    const name = current.slice(0, current.indexOf('='));
    const option = optionsOf(command).find(({ long }) => long === name);
    return option === undefined ? [] : (await valuesOf(option)).map((value) => plain(`${name}=${value}`));
  }
  if (!foreign && current.startsWith('-')) return optionWords(state);
  const subcommands =
    words.length > 0 || foreign
      ? []
      : command
          .createHelp()
          .visibleCommands(command)
          .filter((each) => each.name() !== 'help')
          .map((each) => ({ word: each.name(), about: firstSentence(each.summary() || each.description()) }));
  if (subcommands.length > 0) return subcommands;
  const all = command.registeredArguments;
  const last = all.at(-1);
  const argument = all[words.length] ?? (last?.variadic === true ? last : undefined);
  // Only options can follow.
  if (argument === undefined) return foreign ? [] : optionWords(state);
  const values = argument.argChoices ?? (await namesOf({ path, name: argument.name(), words, options }));
  return values.map(plain);
}

function plain(word: string): Candidate {
  return { word, about: '' };
}
function firstSentence(text: string): string {
  return text.split(/[:;.] /, 1)[0] ?? '';
}

/** Options that were not given yet or may be repeated. */
function optionWords({ command, options }: State): readonly Candidate[] {
  return optionsOf(command)
    .filter((option) => option.variadic || Array.isArray(option.defaultValue) || !options.has(longOf(option)))
    .flatMap(({ short, long, description }) =>
      [short, long].flatMap((word) => (word === undefined || word === null ? [] : [{ word, about: description }])),
    );
}
