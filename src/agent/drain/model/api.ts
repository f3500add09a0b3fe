import type { Way } from '../../../apps/ingress/leaving.ts';
import type { MoveRuns } from '../../../apps/model/move-view.ts';
import type { Work } from './work.ts';

export const drainKind = 'drain';

export interface DrainInput {
  readonly host: string;
  /** Absent: a drained host keeps its reason. */
  readonly reason?: string | undefined;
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
