import { InvalidArgumentError } from 'commander';

/** Parses the value of an option. */
export function whole(min: number, max: number): (text: string) => number {
  return (text) => {
    if (/^\d{1,10}$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`A whole number from ${min} to ${max}.`);
  };
}
