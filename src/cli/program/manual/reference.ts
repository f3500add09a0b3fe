// The list of commands that `npm run generate` writes into docs/reference/cli.md.
import { Command, type Option } from 'commander';
import { markdownTable } from '../../../base/markdown-table.ts';
import { markdownText } from '../../../base/markdown-text.ts';
import { withWaiting } from '../../remote/options.ts';
import { commandLine } from '../command-lines.ts';
import { type CommandName, isProgramName, mainGroups, otherGroups, summaries } from '../names.ts';

const common = withWaiting(new Command()).options;

/** Each mark stands for several common options. The first that fits a command is used. */
const marks = {
  WAIT: ['--to', '--token-file', '--as', '--json', '--deadline'],
  REMOTE: ['--to', '--token-file', '--as', '--json'],
  CLUSTER: ['--to', '--token-file', '--as'],
} as const satisfies Record<string, readonly string[]>;

export async function commandTables(): Promise<Readonly<Record<string, string>>> {
  const groups = Object.entries({ ...mainGroups, ...otherGroups }).map(async ([title, group]) => {
    const rows = await Promise.all((Object.keys(group) as CommandName[]).map(rowsOfName));
    return `## ${title}\n\n${markdownTable(['`stellwerk …`', 'purpose', 'options'], rows.flat())}`;
  });
  return { 'common options': commonTable(), commands: (await Promise.all(groups)).join('\n\n') };
}

function commonTable(): string {
  const rows = common.map((option) => {
    const its = Object.entries<readonly string[]>(marks).filter(([, flags]) => flags.includes(option.long ?? ''));
    return [termOf(option), its.map(([mark]) => mark).join(', '), markdownText(option.description)];
  });
  return markdownTable(['option', 'part of', 'meaning'], rows);
}

async function rowsOfName(name: CommandName): Promise<readonly (readonly string[])[]> {
  // The pages of the parts describe their commands.
  if (isProgramName(name) && name !== 'cantal-agent')
    return [[`[\`${name}\`](${name}.md)`, purposeOf(summaries[name]), '']];
  return rowsOf(await commandLine(name), name, summaries[name]);
}

function rowsOf(command: Command, path: string, summary: string): readonly (readonly string[])[] {
  const below = command
    .createHelp()
    .visibleCommands(command)
    .filter((each) => each.name() !== 'help')
    .flatMap((each) => rowsOf(each, `${path} ${each.name()}`, each.summary() || each.description()));
  // Commander has no public way to tell a command that only groups others.
  if (Reflect.get(command, '_actionHandler') === null) return below;
  return [[`\`${[path, ...argumentsOf(command)].join(' ')}\``, purposeOf(summary), optionsOf(command)], ...below];
}

function purposeOf(summary: string): string {
  return markdownText(summary.charAt(0).toUpperCase() + summary.slice(1));
}

function argumentsOf(command: Command): readonly string[] {
  return command.registeredArguments.map((argument) => {
    const name = argument.name().toUpperCase() + (argument.variadic ? '…' : '');
    return argument.required ? name : `[${name}]`;
  });
}

function optionsOf(command: Command): string {
  const options = command.options.filter(({ hidden }) => !hidden);
  const has = (flag: string): boolean => options.some(({ long }) => long === flag);
  const [mark = '', marked] = Object.entries<readonly string[]>(marks).find(([, flags]) => flags.every(has)) ?? [];
  const own = options.filter(({ long = '' }) => !marked?.includes(long));
  return [...own.map(termOf), mark].join(' ').trim();
}

/** `-n, --lines <count>` becomes `-n|--lines=COUNT`. */
function termOf({ flags, mandatory }: Option): string {
  const term = flags
    .replace(', ', '|')
    .replace(/ <(.*)>$/, (_, value: string) => `=${value.toUpperCase()}`)
    .replace(/ \[(.*)\]$/, (_, value: string) => `[=${value.toUpperCase()}]`)
    .replace('...', '…');
  return `\`${term}\`${mandatory ? ' (required)' : ''}`;
}
