/** $VAGGA_LOG: how much vagga prints to stderr in addition to errors. */
export type LogLevel = 'error' | 'warn' | 'debug';

const levels: Readonly<Record<string, LogLevel>> = { error: 'error', warn: 'warn', info: 'warn', debug: 'debug' };

/** The prefix of warning lines. */
const warning = 'WARNING: ';

export function logLevel(variable: string | undefined): { readonly level: LogLevel; readonly problem: string | null } {
  if (variable === undefined || variable === '') return { level: 'warn', problem: null };
  const level = Object.hasOwn(levels, variable) ? levels[variable] : undefined;
  if (level !== undefined) return { level, problem: null };
  return { level: 'warn', problem: `VAGGA_LOG=${variable}: not one of ${Object.keys(levels).join(', ')}; taking warn` };
}

/** Whether a stderr line is printed at this level. */
export function isTold(level: LogLevel, line: string): boolean {
  return level !== 'error' || !line.startsWith(warning);
}
