import type { MoveRuns } from '../../../apps/model/move-view.ts';
import type { Way } from '../../../features/ingress/leaving.ts';
import type { Work } from './work.ts';

export const drainKind = 'drain';

/** Marks the drain of `hosts reboot`. The cluster keeps it, so that a later command finds an unfinished host. */
export type RebootMark = {
  /** The id of the boot that ends. Null until only the reboot itself is left. */
  readonly boot: string | null;
};

export interface DrainInput {
  readonly host: string;
  /** Absent: a drained host keeps its reason and its mark. */
  readonly reason?: string | undefined;
  readonly reboot?: RebootMark;
  readonly stopRest: boolean;
  readonly keepVolumes: boolean;
  /** Instances with data outside their volumes leave too, and lose it. Otherwise they stay. */
  readonly discardFiles?: true;
  readonly deadlineMs: number;
}

/** The facts in the lines of a drain. */
export interface DrainLine extends Partial<Pick<Work, 'name' | 'app'>>, MoveRuns {
  readonly process?: string;
  /** The host for the data of `process`, or the new hosts of `name`. */
  readonly to?: string | readonly string[];
  readonly failure?: string;
  readonly stopped?: readonly string[];
  readonly copies?: readonly string[];
  readonly empty?: boolean;
  readonly left?: readonly Work[];
  /** Names the floating address, or DNS, that `text` is about. */
  readonly ingress?: string;
  readonly text?: string;
  readonly visitors?: readonly Way[];
}
