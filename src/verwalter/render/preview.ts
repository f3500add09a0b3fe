import type { JsonObject } from '../../base/json.ts';
import { expand, innerCommands, type RenderCommand, textsOf } from './render-command.ts';
import type { TemplateTree } from './template-tree.ts';

/** Formats each command as one line, with placeholders expanded. */
function told(commands: readonly RenderCommand[], names: Readonly<Record<string, string>>, indent = ''): string {
  return commands
    .map((command) => {
      const first = 'argv' in command ? [command.argv[0]] : [];
      const words = [...first, ...textsOf(command).map((text) => expand(text, names))];
      return `${indent}!${command.kind} ${words.join(' ')}\n${told(innerCommands(command), names, `${indent}  `)}`;
    })
    .join('');
}

/** Everything that a role would write and run, as text. */
export function preview(
  tree: TemplateTree,
  variables: JsonObject,
  role: string,
  node: string,
  configDir: string,
  note: (text: string) => void = () => {},
): string {
  return tree.renderFiles
    .map(({ templates, commands, style }) => {
      const names: Record<string, string> = { role, node, config_dir: configDir, staging: '(staging)' };
      const texts = Object.entries(templates).map(([name, template]) => {
        const text = tree.templates.render(template, variables, style, note);
        for (const key of [`files.${name}`, `templates.${name}`, 'tmp_file']) names[key] = `(${name})`;
        return `+++ template start: ${template} -> (${name}) +++\n${text}${text.endsWith('\n') ? '' : '\n'}+++ template end: ${template} +++\n`;
      });
      return texts.join('') + told(commands, names);
    })
    .join('');
}
