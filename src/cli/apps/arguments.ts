import { InvalidArgumentError } from 'commander';
import { UsageError } from '../../client/exits.ts';

export const releasePattern = /^r?[1-9]\d{0,8}$/;

export function releaseNumber(text: string): number {
  if (!releasePattern.test(text)) throw new InvalidArgumentError('Expected a release such as r7.');
  return Number(text.replace('r', ''));
}

/** Reads `PROCESS=N…`. */
export function countsOf(words: readonly string[]): ReadonlyMap<string, number | 'auto'> {
  if (words.length === 0) throw new UsageError('PROCESS=N is missing, such as web=4');
  const counts = new Map<string, number | 'auto'>();
  for (const word of words) {
    const [, process, count] = /^([\w-]+)=(\d{1,6}|auto)$/.exec(word) ?? [];
    if (process === undefined) throw new UsageError(`${word}: expected PROCESS=N, such as web=4, or PROCESS=auto`);
    if (counts.has(process)) throw new UsageError(`${process} is named twice`);
    counts.set(process, count === 'auto' ? count : Number(count));
  }
  return counts;
}

/** For an option that can be repeated. */
export function collect(value: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, value];
}
