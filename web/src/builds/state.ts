import { type BuildSummary, buildStateOf } from '../../../src/features/builder/api.ts';

export function isActive({ exit }: BuildSummary): boolean {
  return exit === null;
}

export function hasFailed(build: BuildSummary): boolean {
  return buildStateOf(build) === 'failed';
}
