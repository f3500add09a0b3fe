import type { Command } from 'commander';
import { withNotes } from '../../base/command-notes.ts';
import { exitCodes } from '../base/exit-codes.ts';
import { globalCommand } from '../command-line/global-options.ts';
import type { BuiltInContext } from './built-in.ts';
import { builtIns } from './built-ins.ts';

/** A built-in command reads its context only when it runs, not when it is defined. */
const noContext = {} as BuiltInContext;

/** vagga's whole command line, for manual pages. Nothing in it can be run. */
export function vaggaDefinition(): Command {
  const vagga = globalCommand().enablePositionalOptions();
  for (const [name, { summary, command }] of Object.entries(builtIns)) {
    vagga.addCommand(command(noContext).name(name).description(summary));
  }
  return withNotes(vagga, {
    text: [
      'vagga reads the vagga.yaml of the project that the current folder belongs to. COMMAND is a command of that file, or a built-in command: their names begin with an underscore. The container of a command is built when it is missing or out of date.',
    ],
    exitStatus: [
      ['0', 'success'],
      ['N', 'the exit status of the command; 128 + N if signal N ended it'],
      [String(exitCodes.notReady), 'a build is needed (--no-build), or the version is unknown before a build'],
      [String(exitCodes.launcher), 'a build failed, or there is no such command'],
      [String(exitCodes.arguments), 'wrong arguments, or the project belongs to another user'],
      [String(exitCodes.container), 'the container cannot be set up'],
      [String(exitCodes.config), 'vagga.yaml or a settings file is missing or wrong'],
      [String(exitCodes.nothing), 'no command given, or a process of a !Supervise command cannot start'],
    ],
    environment: [
      ['VAGGA_LOG', 'log level: error, warn, info or debug'],
      ['VAGGA_SETTINGS', 'settings as YAML or JSON; they override the settings files'],
    ],
    files: [
      ['vagga.yaml', 'containers and commands of a project'],
      ['vagga.local.yaml', 'personal overrides'],
      ['.vagga/', 'built containers of a project'],
      ['~/.vagga.yaml, ~/.config/vagga/settings.yaml', 'settings of the user'],
    ],
    examples: [
      ['vagga', 'List the commands of the project.'],
      ['vagga test', 'Run the command "test"; build its container first if needed.'],
      ['vagga _clean --unused', 'Remove containers that no longer belong to a current version.'],
    ],
  });
}
