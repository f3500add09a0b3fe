import { version } from '../../base/version.ts';
import { aligned } from '../../terminal/table.ts';
import { commandGroups } from './names.ts';

/** The text of `stellwerk --help`. */
export function overview(): string {
  const rows = Object.entries(commandGroups).flatMap(([title, commands]) => [
    [`${title}:`],
    ...Object.entries(commands).map(([name, summary]) => [`  ${name}`, summary]),
    [],
  ]);
  return `stellwerk ${version}: orchestration for small and medium Linux clusters

usage: stellwerk COMMAND …

${aligned(rows).join('\n')}
Commands for apps and the cluster take --to ssh://USER@HOST, or "cluster" from stellwerk.yaml.

  stellwerk COMMAND --help   help on a command
  stellwerk --version        version of this program
`;
}
