import { closest } from '../../config/suggest.ts';

/** Selects containers: SANDBOX, SANDBOX/PROCESS or SANDBOX/PROCESS.N. */
export interface LogName {
  readonly sandbox: string;
  readonly process: string | null;
  readonly instance: number | null;
}

const pattern = /^(?<sandbox>[\w-]+)(?:\/(?<process>[\w-]+)(?:\.(?<instance>\d+))?)?$/;

/** Returns null if the text is not a valid name. */
export function parseLogName(text: string): LogName | null {
  const { sandbox, process, instance } = pattern.exec(text)?.groups ?? {};
  if (sandbox === undefined) return null;
  return { sandbox, process: process ?? null, instance: instance === undefined ? null : Number(instance) };
}

/** `instance` is SANDBOX/PROCESS.N. */
export function isMeant({ sandbox, process, instance }: LogName, name: string): boolean {
  const other = parseLogName(name);
  return (
    other?.sandbox === sandbox &&
    (process === null || other.process === process) &&
    (instance === null || other.instance === instance)
  );
}

const mostNames = 5;

/** Suggests known names, most similar first. */
export function nearestNames(text: string, instances: readonly string[]): readonly string[] {
  const parts = instances.flatMap((name) => [name.slice(0, name.indexOf('/')), name.replace(/\.\d+$/, ''), name]);
  let left = [...new Set(parts)].sort();
  const nearest: string[] = [];
  while (nearest.length < mostNames) {
    const found = closest(text, left);
    if (found === null) break;
    nearest.push(found);
    left = left.filter((name) => name !== found);
  }
  // If no name is similar, list the existing ones.
  return nearest.length > 0 ? nearest : left.filter((name) => !name.includes('/')).slice(0, mostNames);
}
