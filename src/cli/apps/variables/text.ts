import type { VariablesView } from '../../../apps/model/api.ts';
import { aligned } from '../../../terminal/table.ts';
import type { Variable } from './environment.ts';

/** `programs` are all that the table is about. */
export function variableLines(
  variables: readonly Variable[],
  programs: readonly string[],
  showsValues: boolean,
): readonly string[] {
  const isShared = ({ programs: own }: Variable): boolean => own.length === programs.length;
  const hasDifferences = !variables.every(isShared);
  const row = (name: string, source: string, users: string, value: string): readonly string[] => [
    ...[name, source],
    ...(hasDifferences ? [users] : []),
    ...(showsValues ? [value] : []),
  ];
  return aligned([
    row('name', 'source', 'for', 'value'),
    ...variables.map((each) =>
      row(each.name, each.source.replace('-', ' '), isShared(each) ? 'all' : each.programs.join(', '), valueText(each)),
    ),
  ]).map((line) => `  ${line}`);
}

function valueText({ source, value }: Variable): string {
  if (value === null) return source === 'cluster' ? '(set when the release serves)' : '(encrypted)';
  // Quotes show what a table would hide.
  return /^$|^[\s"(]|\s$|\p{Cc}/u.test(value) ? JSON.stringify(value) : value;
}

/** The secrets whose stored value is not the one in the release that serves. */
export function pendingLines(secrets: VariablesView['secrets']): readonly string[] {
  const texts = {
    new: 'Stored, but not in this release',
    changed: 'Changed since this release',
    removed: 'Removed since this release',
  };
  return Object.entries(texts).flatMap(([state, text]) => {
    const names = secrets.filter((secret) => secret.state === state).map(({ name }) => name);
    return names.length === 0 ? [] : `${text}: the ${names.length === 1 ? 'secret' : 'secrets'} ${names.join(', ')}.`;
  });
}
