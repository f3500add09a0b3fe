import type { Command } from 'commander';

/** An option as the user has typed it. */
export interface GivenOption {
  readonly flag: string;
  readonly value?: string;
}

/** Returns a list that fills while the command is parsed. Call it after all options are defined. */
export function recordOptions(command: Command): readonly GivenOption[] {
  const given: GivenOption[] = [];
  for (const option of command.options) {
    command.on(`option:${option.name()}`, (value: unknown) => {
      given.push({ flag: option.long ?? option.flags, ...(typeof value === 'string' && { value }) });
    });
  }
  return given;
}

/** The words for another run of the same command, without the options of `except`. */
export function optionWords(given: readonly GivenOption[], except: readonly string[]): readonly string[] {
  return given
    .filter(({ flag }) => !except.includes(flag))
    .map(({ flag, value }) => (value === undefined ? flag : `${flag}=${value}`));
}
