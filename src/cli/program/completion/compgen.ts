import { commandLine, programLine } from '../command-lines.ts';
import { type CommandName, commandNames, isCommandName, isProgramName, summaries } from '../names.ts';
import { type Candidate, complete } from './complete.ts';
import { namesOnHost } from './host-names.ts';

/**
 * `PROGRAM _compgen [--describe] [WORDS…] -- CURRENT`, which the shells' completion scripts call. `program` is null for
 * stellwerk itself, whose first argument is the command.
 */
export async function printCandidates(program: CommandName | null, args: readonly string[]): Promise<void> {
  const described = args[0] === '--describe';
  const words = args.slice(described ? 1 : 0);
  // The current word may itself be `--`.
  const at = words.at(-2) === '--' ? words.length - 2 : words.lastIndexOf('--');
  const before = words.slice(0, at === -1 ? -1 : at);
  const current = words.at(at === -1 ? -1 : at + 1) ?? '';
  const [first, ...rest] = before;
  if (program === null && first === 'vagga') {
    const { vagga } = await import('../../../vagga/commands.ts');
    return vagga(['_compgen', ...(described ? ['--describe'] : []), ...rest, '--', current]);
  }
  const found =
    program !== null
      ? await ofCommand(program, before, current)
      : first === undefined
        ? topLevel(current)
        : isCommandName(first)
          ? await ofCommand(first, rest, current)
          : [];
  for (const { word, about } of found) {
    process.stdout.write(described && about !== '' ? `${word}\t${about}\n` : `${word}\n`);
  }
}

async function ofCommand(name: CommandName, before: readonly string[], current: string): Promise<readonly Candidate[]> {
  const command = isProgramName(name) ? await programLine(name) : await commandLine(name);
  return complete(command, before, current, namesOnHost);
}

/** Does not load the definitions of all commands, which takes long. */
function topLevel(current: string): readonly Candidate[] {
  return [
    ...commandNames.map((word) => ({ word, about: summaries[word] })),
    { word: '--help', about: 'print this help' },
    { word: '--version', about: 'print the version' },
  ].filter(({ word }) => word.startsWith(current) && (current !== '' || !word.startsWith('-')));
}
