import { basename } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The slowest files of the project `system`, in the order of their times. `npm test` prints these at its end. */
const longest = [
  'deploy-examples',
  'mixed-versions',
  'datacenters',
  'deploy-faults',
  'deploy-updates',
  'lithos-cgroup2',
  'deploy-commands',
  'deploy-volumes',
  'self-healing',
  'deploy-records',
  'soak-apps',
  'sync-network',
  'peers-netns',
  'alerts',
];

/**
 * Starts long files first, so that no worker is left alone with one at the end. On a clean clone, Vitest knows no times
 * and sorts by the size of the source.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).sort((a, b) => rankOf(a) - rankOf(b));
  }
}

function rankOf({ project, moduleId }: TestSpecification): number {
  const rank = project.name === 'system' ? longest.indexOf(basename(moduleId, '.test.ts')) : -1;
  return rank < 0 ? longest.length : rank;
}
