// Each kind of problem is declared once, in this folder or by its feature. The checks only find and describe the cases.

import { type Causes, type Declaration, declaring } from '../model/declaration.ts';
import { appKinds } from './apps.ts';
import { clusterKinds } from './cluster.ts';
import { connectionKinds } from './connections.ts';
import { containerKinds } from './containers.ts';
import { daemonKinds } from './daemons.ts';
import { damageKinds } from './damage.ts';
import { diskKinds } from './disks.ts';
import { divergedKinds } from './diverged.ts';
import { featureKinds } from './features.generated.ts';
import { hostKinds } from './hosts.ts';
import { imageKinds } from './images.ts';
import { monitoringKinds, ruleCauses } from './monitoring.ts';
import { networkKinds } from './network.ts';
import { schedulingKinds } from './scheduling.ts';

export const problemKinds = {
  ...clusterKinds,
  ...hostKinds,
  ...daemonKinds,
  ...diskKinds,
  ...networkKinds,
  ...connectionKinds,
  ...containerKinds,
  ...schedulingKinds,
  ...appKinds,
  ...damageKinds,
  ...divergedKinds,
  ...imageKinds,
  ...monitoringKinds,
  ...featureKinds,
};

export type ProblemKind = keyof typeof problemKinds;

/** Also the name of a rule, or a kind that only another version has. Compare it with `isKind`. */
export type ReportedKind = ProblemKind | (string & {});

export const declared = declaring(problemKinds);

const declarations = new Map<string, Declaration<never>>(Object.entries(problemKinds));

/** Undefined: it is the name of a rule, or a kind of another version. */
export function declarationOf(kind: ReportedKind): Declaration<never> | undefined {
  return declarations.get(kind);
}

export function causesOf(kind: ReportedKind): Causes {
  return declarationOf(kind)?.causes ?? ruleCauses.get(kind) ?? {};
}

/** Unlike `===`, it does not compile with a misspelled kind. */
export function isKind(problem: { readonly kind: ReportedKind }, kind: ProblemKind): boolean {
  return problem.kind === kind;
}
