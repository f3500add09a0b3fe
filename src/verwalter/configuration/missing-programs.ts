import { isAbsolute, join } from 'node:path';
import { isFile, programPath } from '../render/program-path.ts';
import { innerCommands, type RenderCommand } from '../render/render-command.ts';
import { readTemplateTree } from '../render/template-tree.ts';
import { templateFolders } from './template-folders.ts';
import { problemText } from './yaml-text.ts';

/**
 * Programs that render files start and that this host does not have: warnings, because a configuration may be checked on
 * another host than it is for.
 */
export function missingPrograms(configDir: string): readonly string[] {
  return templateFolders(join(configDir, 'templates')).flatMap((folder) => {
    try {
      return readTemplateTree(folder).renderFiles.flatMap(({ file, commands }) => missingOf(file, commands));
    } catch {
      // The check has said what is wrong with it.
      return [];
    }
  });
}

function missingOf(file: string, commands: readonly RenderCommand[]): readonly string[] {
  return commands.flatMap((command) => {
    const inner = missingOf(file, innerCommands(command));
    if (!('argv' in command)) return inner;
    const [program] = command.argv;
    // What is relative begins in a folder that is there only while it runs.
    if ((program.includes('/') && !isAbsolute(program)) || isFile(programPath(program, '/'))) return inner;
    return [problemText({ file, line: command.line, text: `!${command.kind}: this host has no program ${program}` })];
  });
}
