import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** The slowest files, by the start of their paths in test/. `npm test` prints the times at its end. */
const longest = [
  // unit, integration and vagga
  'system/vagga-distro',
  'system/vagga-languages',
  'http/node-versions',
  'sync/cluster',
  'system/vagga-',
  'web/',
  'sim/',
  'datacenters/invariants',
  'datacenters/agents',
  'apps/data-model',
  'apps/scaling-model',
  // system
  'system/deploy-copies.test',
  'system/deploy-sleep.test',
  'system/deploy-stages.test',
  'system/deploy-scaling.test',
  'system/deploy-holders.test',
  'system/deploy-events.test',
  'system/deploy-feedback.test',
  'system/firewalls.test',
  'system/deploy-routing.test',
  'system/deploy-examples.test',
  'system/mixed-versions.test',
  'system/datacenters.test',
  'system/deploy-compose.test',
  'system/backups.test',
  'system/deploy-faults.test',
  'system/deploy-updates.test',
  'system/lithos-cgroup2.test',
  'system/dockerfile.test',
  'system/deploy-commands.test',
  'system/deploy-volumes.test',
  'system/deploy-pages.test',
  'system/volume-commands.test',
  'system/self-healing.test',
  'system/deploy-records.test',
  'system/soak-apps.test',
  'system/sync-network.test',
  'system/peers-netns.test',
  'system/alerts.test',
  // packages
  'packages/firewalls',
  'packages/ssh-setup',
  'packages/recovery',
  'packages/services',
  'packages/setup',
  'packages/tutorial',
  'packages/deploy',
  'packages/quickstart',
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

function rankOf({ moduleId }: TestSpecification): number {
  const rank = longest.findIndex((start) => moduleId.includes(`/test/${start}`));
  return rank < 0 ? longest.length : rank;
}
