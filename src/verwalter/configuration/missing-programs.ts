import { isAbsolute, join } from 'node:path';
import { isFile } from '../../base/is-file.ts';
import { programPath } from '../render/program-path.ts';
import { innerCommands, type RenderCommand } from '../render/render-command.ts';
import { readTemplateTree } from '../render/template-tree.ts';
import { templateFolders } from './template-folders.ts';
import { problemText } from './yaml-text.ts';

/**
 * Lists programs that render files use but this host lacks. These are only warnings, because the configuration may be
 * meant for another host.
 */
export function missingPrograms(configDir: string): readonly string[] {
  return templateFolders(join(configDir, 'templates')).flatMap((folder) => {
    try {
      return readTemplateTree(folder).renderFiles.flatMap(({ file, commands }) => missingOf(file, commands));
    } catch {
      // The check has already reported this error.
      return [];
    }
  });
}

function missingOf(file: string, commands: readonly RenderCommand[]): readonly string[] {
  return commands.flatMap((command) => {
    const inner = missingOf(file, innerCommands(command));
    if (!('argv' in command)) return inner;
    const [program] = command.argv;
    // A relative path starts in a folder that exists only during the render.
    if ((program.includes('/') && !isAbsolute(program)) || isFile(programPath(program, '/'))) return inner;
    return [problemText({ file, line: command.line, text: `!${command.kind}: this host has no program ${program}` })];
  });
}
