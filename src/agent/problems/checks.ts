import { appFindings } from './apps.ts';
import { clockFindings, goneFindings, leaderFindings, noteFindings, twinFindings, versionFindings } from './cluster.ts';
import { crowdingFindings, nameServerFindings, routerFullFindings } from './connections.ts';
import { damageFindings } from './damage.ts';
import { diskFindings } from './disks.ts';
import { divergedFindings } from './diverged.ts';
import { withCauses } from './estranged.ts';
import { exposureFindings } from './exposure.ts';
import { featureChecks } from './features.generated.ts';
import { freezeFindings } from './freezes.ts';
import { hostFaultFindings } from './host-faults.ts';
import { missingImageFindings, revokedImageFindings } from './images.ts';
import type { Check, ClusterFacts, NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';
import { pathFindings } from './paths.ts';
import { proxyFindings } from './proxies.ts';
import { receiverFindings } from './receivers.ts';
import { errorFindings, heldFindings, lostFindings, renderFindings } from './scheduling.ts';
import { spaceFindings } from './space.ts';
import { storageFindings } from './storage.ts';
import { syncFindings } from './sync.ts';
import { treeFindings } from './tree.ts';
import { tunnelFindings } from './tunnels.ts';
import { overflowFindings, splitDataFindings } from './written.ts';

/** Checks of the node itself. */
const ofNode: readonly Check[] = [
  treeFindings,
  hostFaultFindings,
  freezeFindings,
  routerFullFindings,
  crowdingFindings,
  nameServerFindings,
  overflowFindings,
  splitDataFindings,
  pathFindings,
  renderFindings,
  heldFindings,
  lostFindings,
  errorFindings,
  spaceFindings,
  diskFindings,
  storageFindings,
  receiverFindings,
  ({ findings = [] }) => findings,
  syncFindings,
  appFindings,
  exposureFindings,
  proxyFindings,
  damageFindings,
  divergedFindings,
  tunnelFindings,
  missingImageFindings,
  revokedImageFindings,
  ...featureChecks,
];

/** Checks of the cluster, which every node runs. */
const ofCluster: readonly ((facts: ClusterFacts) => readonly Finding[])[] = [
  leaderFindings,
  goneFindings,
  clockFindings,
  versionFindings,
  twinFindings,
  noteFindings,
];

export function nodeFindings(facts: NodeFacts): readonly Finding[] {
  return ofNode.flatMap((check) => check(facts));
}

export function clusterFindings(facts: ClusterFacts): readonly Finding[] {
  return withCauses(
    ofCluster.flatMap((check) => check(facts)),
    facts,
  );
}
