// What the guest reports on its console, and what it is told at its boot.

export const activities = ['growth', 'shrinking', 'copy', 'restore', 'deployment'] as const;
export type Activity = (typeof activities)[number];

export interface Copy {
  readonly snapshot: string;
  readonly parent?: string;
}

export interface Restore {
  readonly snapshot: string;
  /** The snapshot has the commits up to this one. */
  readonly upTo: number;
  /** A commit that it does not have. */
  readonly marker: number;
}

export type Work =
  | { readonly activity: 'growth' | 'shrinking' }
  | ({ readonly activity: 'copy' } & Copy)
  | ({ readonly activity: 'restore' } & Restore)
  | { readonly activity: 'deployment'; readonly version: number };

export type GuestEvent =
  | { readonly kind: 'begun' | 'acknowledged'; readonly work: Work }
  /** `previous`: the highest number that the table had before. */
  | { readonly kind: 'commit'; readonly id: number; readonly previous: number }
  /** `saved`: the rows in the snapshots that the last restores have kept. */
  | { readonly kind: 'rows'; readonly ids: readonly number[]; readonly saved: readonly number[] }
  | { readonly kind: 'recovered' }
  | { readonly kind: 'failed'; readonly reason: string };

export interface Orders {
  readonly boot: number;
  readonly synchronous: 'FULL' | 'OFF';
  /** The last work of each activity that was acknowledged. */
  readonly acknowledged: readonly Work[];
  readonly interrupted: readonly Work[];
  /** The guest repeats these until it is killed. */
  readonly activities: readonly Activity[];
}

/** Tells events from the messages of the kernel. */
export const eventPrefix = 'EVENT ';
