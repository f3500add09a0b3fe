import type { Command } from '../config/command.ts';
import { dockerfileContainer } from '../config/dockerfile-project.ts';
import type { Project } from '../config/project.ts';

export interface ListingOptions {
  /** Includes names that start with `_`. */
  readonly hidden: boolean;
  readonly aliases: boolean;
  readonly containers: boolean;
  /** Shows the file that defines each command. */
  readonly verbose: boolean;
}

/** Names are padded to this column. */
const nameColumn = 20;

export function isHidden(name: string): boolean {
  return name.startsWith('_');
}

/** `name    description`, further lines of a description below the first. */
function entry(name: string, { value }: Command, withAliases: boolean): readonly string[] {
  const [first = '', ...rest] = (value.description ?? '').trimEnd().split('\n');
  const head = name.length < nameColumn ? [`${name.padEnd(nameColumn)}${first}`] : [name, indented(first)];
  const lines = [...head, ...rest.map(indented)];
  if (withAliases && value.aliases.length > 0) lines.push(indented(`(aliases: ${value.aliases.join(', ')})`));
  return lines.map((line) => line.trimEnd());
}

function indented(line: string): string {
  return ' '.repeat(nameColumn) + line;
}

/** What `vagga` alone prints: commands under the headings of their groups, in the order of the file. */
export function overview({ commands, mistakes, isDockerfile, root, file }: Project): string {
  if (isDockerfile) return dockerfileOverview(`${root}/${file}`);
  const groups = new Map<string | null, string[]>();
  for (const [name, command] of commands) {
    if (isHidden(name)) continue;
    const { group } = command.value;
    groups.set(group, [...(groups.get(group) ?? []), ...entry(name, command, true).map((line) => `    ${line}`)]);
  }
  const broken = [...mistakes.keys()]
    .filter((entry) => entry.startsWith('commands.'))
    .map((entry) => entry.slice('commands.'.length))
    .filter((name) => !commands.has(name));
  // Mention invalid commands, which would otherwise seem to be missing.
  if (broken.length > 0)
    groups.set(
      'With mistakes (run one to see them)',
      broken.map((name) => `    ${name}`),
    );
  const sections = [...groups].map(([group, lines]) => `${group ?? 'Available commands'}:\n${lines.join('\n')}\n`);
  return sections.length === 0 ? 'There is no command in vagga.yaml.\n' : sections.join('\n');
}

function dockerfileOverview(file: string): string {
  return `There is no vagga.yaml, so vagga runs programs in the container of ${file}.
The project is mounted at /work.

    vagga sh                    start a shell
    vagga PROGRAM [ARGS...]     run a program, such as: vagga npm test
    vagga _build --force ${dockerfileContainer}    build again, with new base images and without the cache
    vagga _clean --old          remove earlier builds

To define commands, write a vagga.yaml with the step !Dockerfile.
`;
}

function sorted<T>(entries: ReadonlyMap<string, T>): readonly (readonly [string, T])[] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
}

/** What `vagga _list` prints, sorted by name. */
export function list(project: Project, options: ListingOptions): string {
  const lines: string[] = [];
  if (options.containers) {
    for (const [name] of sorted(project.containers)) if (options.hidden || !isHidden(name)) lines.push(name);
    return text(lines);
  }
  for (const [name, command] of sorted(project.commands)) {
    if (!options.hidden && isHidden(name)) continue;
    lines.push(...entry(name, command, options.aliases));
    if (options.verbose) lines.push(indented(`(from ${project.commandFiles.get(name) ?? project.file})`));
  }
  return text(lines);
}

/** `name:first line` for each visible command, for zsh's _describe. */
export function listForZsh({ commands }: Project): string {
  const shown = sorted(commands).filter(([name]) => !isHidden(name));
  return text(shown.map(([name, { value }]) => `${name}:${(value.description ?? '').split('\n', 1)[0] ?? ''}`));
}

function text(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
