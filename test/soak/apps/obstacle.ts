import { cannotBoot } from '../../packages/booted.ts';
import { missingPrograms } from '../../support/skipped.ts';
import { databasesObstacle } from './volumes/databases.ts';

/** Why the soak cannot run here; null: it can. */
export function soakObstacle(): string | null {
  return (
    cannotBoot() ?? databasesObstacle() ?? missingPrograms('ip', 'nft', 'docker-registry', 'busybox', 'keepalived')
  );
}
