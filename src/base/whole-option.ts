import { InvalidArgumentError } from 'commander';

/** Parses the value of an option. */
export function whole(least: number, most: number): (text: string) => number {
  return (text) => {
    if (/^\d{1,10}$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
    throw new InvalidArgumentError(`A whole number from ${least} to ${most}.`);
  };
}
