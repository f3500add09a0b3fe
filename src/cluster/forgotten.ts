/**
 * The nodes that were removed from the cluster. They neither vote nor lead, and do not count towards the majority.
 *
 * Nodes learn of a removal one after the other, and until then some count a larger cluster than others. The version
 * prevents two leaders: a node that knows a newer list does not vote for a candidate with an older one.
 */
export interface Forgotten {
  readonly ids: ReadonlySet<string>;
  /** Higher in each newer list; 1: no node was ever removed. */
  readonly version: number;
  /**
   * Number of nodes that remained after the newest removal. A node that was away and knows only removed nodes must not
   * consider itself the whole cluster. Absent: no node was removed.
   */
  readonly remaining?: number;
}

export const nobodyForgotten: Forgotten = { ids: new Set(), version: 1 };
