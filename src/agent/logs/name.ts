import { appOfSandbox, parseInstance } from '../../apps/model/names.ts';
import { closest } from '../../config/suggest.ts';

/** Selects containers: SANDBOX, SANDBOX/PROCESS or SANDBOX/PROCESS.N. */
export interface LogName {
  readonly sandbox: string;
  readonly process: string | null;
  readonly instance: number | null;
  /** Of an app: only the instances of this release. */
  readonly release?: number;
  /** Of an app: the router's log instead of the containers. */
  readonly requests?: true;
}

export const sandboxPattern = /^[\w-]+(?:@[\w-]+)?$/;
export const processPattern = /^[\w-]+$/;
const pattern = /^(?<sandbox>[\w-]+(?:@[\w-]+)?)(?:\/(?<process>[\w-]+)(?:\.(?<instance>\d+))?)?$/;

/** Returns null if the text is not a valid name. */
export function parseLogName(text: string): LogName | null {
  const { sandbox, process, instance } = pattern.exec(text)?.groups ?? {};
  if (sandbox === undefined) return null;
  return { sandbox, process: process ?? null, instance: instance === undefined ? null : Number(instance) };
}

/** The container `app@shop/web-r7-2.0` as users call it: web.2 of release 7. Null if it belongs to no app. */
export function appInstanceOf(container: string): LogName | null {
  const name = parseLogName(container);
  if (name === null || appOfSandbox(name.sandbox) === null) return null;
  const parts = parseInstance(name.process ?? '');
  return parts && { sandbox: name.sandbox, process: parts.process, instance: parts.index, release: parts.release };
}

/** `name` is SANDBOX/PROCESS.N. */
export function isMeant({ sandbox, process, instance, release }: LogName, name: string): boolean {
  return [parseLogName(name), appInstanceOf(name)].some(
    (other) =>
      other?.sandbox === sandbox &&
      (process === null || other.process === process) &&
      (instance === null || other.instance === instance) &&
      (release === undefined || other.release === release),
  );
}

const maxNames = 5;

/** Suggests known names, most similar first. */
export function nearestNames(text: string, instances: readonly string[]): readonly string[] {
  const parts = instances.flatMap((name) => [name.slice(0, name.indexOf('/')), name.replace(/\.\d+$/, ''), name]);
  let left = [...new Set(parts)].sort();
  const nearest: string[] = [];
  while (nearest.length < maxNames) {
    const found = closest(text, left);
    if (found === null) break;
    nearest.push(found);
    left = left.filter((name) => name !== found);
  }
  // If no name is similar, list the existing ones.
  return nearest.length > 0 ? nearest : left.filter((name) => !name.includes('/')).slice(0, maxNames);
}
