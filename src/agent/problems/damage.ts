import type { VolumeState } from '../../apps/model/volume-state.ts';
import { type Damage, damageOn, damageText, errorsText } from '../../apps/storage/model/damage-view.ts';
import type { PoolState } from '../../apps/storage/model/keeper-api.ts';
import { identityAt } from '../../apps/storage/replication/plan.ts';
import { declared } from './kinds/all.ts';
import type { Declared } from './model/declaration.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** What the keeper of this host has found in its pool. */
export function damageFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  if (!apps?.kept) return [];
  const ofVolumes = damageOn(apps.kept).map((damage): Finding => {
    const { volume } = damage;
    const app = volume.slice(0, volume.indexOf('/'));
    const kind = kindOf(damage, identityAt(apps.held ?? null, volume));
    return { ...kind, role: app, app, subject: volume, message: damageText(damage) };
  });
  return [...ofVolumes, ...poolFindings(apps.kept.pool)];
}

function kindOf({ volume, of, snapshots, sound }: Damage, identity: VolumeState | undefined): Declared {
  if (of === 'snapshots') return declared('snapshot-damaged', { volume, snapshots });
  const { copies = {}, lost, away, damaged } = identity ?? {};
  if (of === 'copy') return declared('copy-damaged', { volume, hasSource: !!identity && !lost && !away && !damaged });
  return declared('volume-damaged', {
    sound,
    volume,
    copyHost: Object.keys(copies).find((host) => copies[host] === 'current'),
  });
}

function poolFindings({ unmounted, health = {} }: PoolState): readonly Finding[] {
  if (unmounted !== undefined) {
    const message = `The pool of the volumes, ${unmounted}, is not mounted`;
    return [{ ...declared('pool-unmounted', { source: unmounted }), message }];
  }
  const { unsearched, unexplained, failure } = health;
  const message =
    (unsearched && `btrfs has counted errors in the pool (${errorsText(unsearched)})`) ??
    (unexplained &&
      `btrfs has counted errors in the pool (${errorsText(unexplained)}) that no damaged file explains`) ??
    (failure && `The scrub of the pool has failed: ${failure}`);
  return message ? [{ ...declared('pool-errors', { isSearching: unsearched !== undefined }), message }] : [];
}
