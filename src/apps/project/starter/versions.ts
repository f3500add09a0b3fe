// Chooses the tag of a base image from version files and from the version ranges of package managers.
import { codeOf, type Files } from './files.ts';

/** The version in the first of these files that has one, or else the one of the tool in the files of asdf and mise. */
export function pinnedVersion(files: Files, paths: readonly string[], tool: string): string | undefined {
  const version = String.raw`(\d+(?:\.\d+){0,2})`;
  return [
    ...paths.map((path) => codeOf(files, path).match(`^\\s*(?:v|[a-z]+-)?${version}`)),
    codeOf(files, '.tool-versions').match(new RegExp(`^(?:${tool})\\s+${version}`, 'm')),
    ...['mise.toml', '.mise.toml'].map((path) =>
      codeOf(files, path).match(new RegExp(`^(?:${tool})\\s*=\\s*["']${version}`, 'm')),
    ),
  ].find((match) => match !== null)?.[1];
}

/** Whether the files ask for the newest version. */
export function wantsLatest(files: Files, path: string, tool: string): boolean {
  const tools = ['.tool-versions', 'mise.toml', '.mise.toml'].map((each) => codeOf(files, each));
  return new RegExp(`^${tool}[ =]+["']?latest`, 'm').test([`${tool} ${codeOf(files, path)}`, ...tools].join('\n'));
}

/**
 * Whether the image of a version predates Debian 12. The mirrors drop old releases, so apt fails in such an image. `first`
 * has the first version of each series on Debian 12, in ascending order. All later series are on it too.
 */
export function hasOldDebian(version: string, first: readonly [string, ...string[]]): boolean {
  const isBefore = (other: string): boolean => admits('<', numbers(other), numbers(version));
  const series = numbers(version).slice(0, 2).join('.');
  return isBefore(first.find((each) => each.startsWith(`${series}.`)) ?? first[0]);
}

/**
 * The first release series, such as `24` or `3.13`, that has a version in the range. If none has, the first series
 * that the range names. Understands the operators of npm, Composer, pip and Bundler.
 */
export function seriesIn(range: string | undefined, preferred: readonly [string, ...string[]]): string {
  const alternatives = (range ?? '')
    .replace(/([\d.]+)\s+-\s+(?=\d)/g, '>=$1 <=')
    .split(/\|+/)
    .map((each) => [...each.matchAll(/([<>=!~^]*)\s*v?(\d+(?:\.\d+)*)/g)]);
  const fitting = preferred.find((series) =>
    alternatives.some((terms) =>
      terms.every(([, operator = '', version = '']) => admits(operator, numbers(version), numbers(series))),
    ),
  );
  const named = numbers(alternatives.flat()[0]?.[2] ?? preferred[0]);
  return fitting ?? named.slice(0, numbers(preferred[0]).length).join('.');
}

function numbers(version: string): readonly number[] {
  return version.split('.').map(Number);
}

/** The tag of a series means its newest version, so a lower bound within the series is met. */
function admits(operator: string, version: readonly number[], series: readonly number[]): boolean {
  const differences = series.slice(0, version.length).map((each, index) => each - (version[index] ?? 0));
  const order = differences.find((each) => each !== 0) ?? 0;
  const sharesFirst = (count: number): boolean => differences.slice(0, count).every((each) => each === 0);
  if (operator.startsWith('>')) return order >= 0;
  if (operator === '<') return order < 0;
  if (operator === '<=') return order <= 0;
  if (operator === '!=') return order !== 0 || version.length > series.length;
  if (operator === '^') return order >= 0 && sharesFirst(1);
  if (operator.startsWith('~')) return order >= 0 && sharesFirst(Math.max(version.length - 1, 1));
  return order === 0;
}
