import { version } from '../../base/version.ts';
import { aligned } from '../../terminal/table.ts';
import { mainGroups, otherGroups } from './names.ts';

/** The text of `stellwerk --help`, or with `isWhole` that of `stellwerk help --all`. */
export function overview(isWhole: boolean): string {
  const groups = isWhole ? { ...mainGroups, ...otherGroups } : mainGroups;
  const rows = Object.entries(groups).flatMap(([title, commands]) => [
    [`${title}:`],
    ...Object.entries(commands).map(([name, summary]) => [`  ${name}`, summary]),
    [],
  ]);
  const hints = [
    ['  stellwerk COMMAND --help', 'its verbs, options and examples'],
    isWhole
      ? ['  stellwerk --version', 'version of this program']
      : ['  stellwerk help --all', 'also events, certificates, receivers of alerts, ci, doctor, …'],
  ];
  return `stellwerk ${version}: orchestration for small and medium Linux clusters

usage: stellwerk COMMAND [VERB] …

${[...aligned(rows), ...aligned(hints)].join('\n')}
`;
}
