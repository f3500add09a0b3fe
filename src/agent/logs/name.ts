import { closest } from '../../config/suggest.ts';

/** Which containers are meant: SANDBOX, SANDBOX/PROCESS or SANDBOX/PROCESS.N. */
export interface LogName {
  readonly sandbox: string;
  readonly process: string | null;
  readonly instance: number | null;
}

const pattern = /^(?<sandbox>[\w-]+)(?:\/(?<process>[\w-]+)(?:\.(?<instance>\d+))?)?$/;

/** Null: the text is no such name. */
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

/** Known names that may have been meant, the nearest first. */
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
  // Nothing is near: names what there is.
  return nearest.length > 0 ? nearest : left.filter((name) => !name.includes('/')).slice(0, mostNames);
}
