import type { Command } from 'commander';
import { notesOf } from '../../../base/command-notes.ts';
import { version } from '../../../base/version.ts';
import { entry, example, heading, nextParagraph, paragraph, section, subsection, synopsis } from './roff.ts';

export interface Page {
  /** File name, such as lithos.1 */
  readonly file: string;
  readonly text: string;
}

export interface PageOptions {
  /** YYYY-MM-DD */
  readonly date: string;
  /** One line for the section NAME. */
  readonly about: string;
  /** Name of the page if it differs from the program's: stellwerk-agent for "stellwerk agent". */
  readonly title?: string;
  /** Subcommands with their own pages, and the names of those pages. */
  readonly elsewhere?: ReadonlyMap<string, string>;
}

const manualSection = 1;

/** Generates the manual page of a program from its help and that of its subcommands. */
export function manualPage(command: Command, options: PageOptions): Page {
  const name = command.name();
  const title = options.title ?? name;
  const notes = notesOf(command);
  const elsewhere = options.elsewhere ?? new Map<string, string>();
  const all = subcommandsOf(command, name, elsewhere);
  const parts = [
    heading({ title, section: manualSection, date: options.date, source: `Stellwerk ${version}`, manual: 'Stellwerk' }),
    section('NAME'),
    paragraph(`${title} - ${options.about}`),
    section('SYNOPSIS'),
    usageOf(command, name),
    section('DESCRIPTION'),
    paragraph(sentence(command.description())),
    ...(notes.text ?? []).map((text) => nextParagraph + paragraph(text)),
    section('OPTIONS'),
    optionsOf(command),
  ];
  if (all.length > 0) {
    parts.push(section('COMMANDS'));
    for (const { path, command: each } of all) {
      const page = elsewhere.get(path);
      parts.push(subsection(page === undefined ? `${path} ${each.usage()}` : path), commandText(each, page));
    }
  }
  const lists = [
    ['EXIT STATUS', notes.exitStatus],
    ['ENVIRONMENT', notes.environment],
    ['FILES', notes.files],
  ] as const;
  for (const [head, entries] of lists) {
    if (entries !== undefined)
      parts.push(section(head), ...entries.map(([term, about]) => entry(term, sentence(about))));
  }
  if (notes.examples !== undefined) {
    parts.push(section('EXAMPLES'), examplesOf(notes.examples));
  }
  const seeAlso = [...new Set([...(notes.seeAlso ?? []), ...[...elsewhere.values()].map((page) => `${page}(1)`)])];
  if (seeAlso.length > 0) parts.push(section('SEE ALSO'), paragraph(seeAlso.join(', ')));
  return { file: `${title}.${manualSection}`, text: parts.join('') };
}

interface Located {
  /** The full name, such as "lithos crypt encrypt". */
  readonly path: string;
  readonly command: Command;
}

/** Depth first. Omits groups without an action of their own, and commands with separate pages. */
function subcommandsOf(command: Command, path: string, elsewhere: ReadonlyMap<string, string>): readonly Located[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((each) => each.name() !== 'help')
    .flatMap((each) => {
      const its = `${path} ${each.name()}`;
      const below = elsewhere.has(its) ? [] : subcommandsOf(each, its, elsewhere);
      return below.length > 0 && each.registeredArguments.length === 0
        ? below
        : [{ path: its, command: each }, ...below];
    });
}

function usageOf(command: Command, path: string): string {
  return synopsis(path, command.usage());
}

function commandText(command: Command, page: string | undefined): string {
  if (page !== undefined) return paragraph(`${sentence(command.summary() || command.description())} See ${page}(1).`);
  const { text = [], exitStatus, examples } = notesOf(command);
  const parts = [paragraph(sentence(command.description())), ...text.map((each) => nextParagraph + paragraph(each))];
  parts.push(optionsOf(command));
  if (exitStatus !== undefined) {
    parts.push(
      nextParagraph,
      paragraph(`Exit status: ${exitStatus.map(([code, about]) => `${code}: ${about}`).join('; ')}.`),
    );
  }
  if (examples !== undefined) parts.push(nextParagraph, examplesOf(examples));
  return parts.join('');
}

function examplesOf(examples: readonly (readonly [line: string, about: string])[]): string {
  return examples.map(([line, about]) => example(line, about)).join(nextParagraph);
}

function optionsOf(command: Command): string {
  const help = command.createHelp();
  const words = help
    .visibleArguments(command)
    .filter(({ description }) => description !== '')
    .map((argument) => ({
      term: help.argumentTerm(argument),
      about: help.argumentDescription(argument),
    }));
  // The page itself is the help, so only the main program lists that option.
  const visible = help.visibleOptions(command).filter(({ long }) => command.parent === null || long !== '--help');
  const options = visible.map((option) => ({
    term: help.optionTerm(option),
    about: help.optionDescription(option),
  }));
  return [...words, ...options].map(({ term, about }) => entry(term, sentence(about))).join('');
}

/** Descriptions are written for tables, without a capital letter and a full stop. */
function sentence(text: string): string {
  const trimmed = text.trim();
  if (trimmed === '') return '';
  const capital = /^[a-z]+(?:[ ,;]|: )/.test(trimmed) ? trimmed[0]?.toUpperCase() + trimmed.slice(1) : trimmed;
  return /[.!?:]$/.test(capital) ? capital : `${capital}.`;
}
