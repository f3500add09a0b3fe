import type { Command } from 'commander';

type Entry = readonly [term: string, about: string];

/** Documentation of a command in addition to its options. `--help` and the manual page show it. */
export interface CommandNotes {
  /** Paragraphs after the description. */
  readonly text?: readonly string[];
  readonly exitStatus?: readonly Entry[];
  readonly environment?: readonly Entry[];
  /** A command line and its effect. */
  readonly examples?: readonly Entry[];
  /** Manual page only. */
  readonly files?: readonly Entry[];
  /** Only in the manual page, in the form lithos(1). */
  readonly seeAlso?: readonly string[];
}

const notes = new WeakMap<Command, CommandNotes>();

export function notesOf(command: Command): CommandNotes {
  return notes.get(command) ?? {};
}

/** Adds the notes to the command's help, and returns the command. */
export function withNotes(command: Command, its: CommandNotes): Command {
  notes.set(command, its);
  return command.addHelpText('after', () => helpText(its, process.stdout.columns ?? defaultWidth));
}

/** Commander's default if the output is not a terminal. */
const defaultWidth = 80;

function helpText({ text = [], exitStatus, environment, examples }: CommandNotes, width: number): string {
  const sections: readonly (readonly [title: string, entries: readonly Entry[] | undefined])[] = [
    ['Environment:', environment],
    ['Exit status:', exitStatus],
  ];
  const lines = text.flatMap((paragraph) => ['', ...wrapped(paragraph, width)]);
  for (const [title, entries] of sections) {
    if (entries === undefined) continue;
    const column = Math.max(...entries.map(([term]) => term.length)) + 4;
    lines.push('', title);
    for (const [term, about] of entries) {
      const [first = '', ...rest] = wrapped(about, width - column);
      lines.push(`  ${term.padEnd(column - 2)}${first}`, ...rest.map((line) => ' '.repeat(column) + line));
    }
  }
  if (examples !== undefined) {
    lines.push('', 'Examples:');
    for (const [line, about] of examples)
      lines.push(`  ${line}`, ...wrapped(about, width - 6).map((each) => `      ${each}`));
  }
  return lines.join('\n');
}

/** Wraps the text into lines of at most `width` columns. */
export function wrapped(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ')) {
    if (line !== '' && line.length + 1 + word.length > Math.max(width, 20)) {
      lines.push(line);
      line = word;
    } else line = line === '' ? word : `${line} ${word}`;
  }
  return [...lines, line];
}
