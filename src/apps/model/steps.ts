import type { UpdateStep } from './api.ts';

/**
 * An update starts the first new instances and then the others. If there are no others, the second step only repeats
 * the first one.
 */
export function isRepeated(step: UpdateStep, index: number, steps: readonly UpdateStep[]): boolean {
  const before = steps.slice(0, index).findLast(({ name }) => name === 'start');
  return step.name === 'start' && step.text === before?.text;
}
