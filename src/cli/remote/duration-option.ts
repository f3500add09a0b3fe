import { InvalidArgumentError } from 'commander';
import { parseHumanDuration } from '../../config/duration.ts';

/** Reads the value of an option, such as 10m, in ms. */
export function duration(text: string): number {
  const parsed = parseHumanDuration(text);
  if ('problem' in parsed) throw new InvalidArgumentError(parsed.problem);
  return parsed.ms;
}
