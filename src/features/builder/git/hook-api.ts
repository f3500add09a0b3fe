// What commands see of the webhook of an app.
import type { BuildName } from '../api.ts';

export type HookSettings = {
  /** Of the repository. */
  readonly url: string;
  /** That of production. */
  readonly branch: string;
  /** Of the project in the repository. Absent: its top. */
  readonly folder?: string;
  readonly hasPreviews: boolean;
  /** Lines of known_hosts. Empty for https. */
  readonly hostKeys: readonly string[];
};

export interface HookWish extends HookSettings {
  /** Otherwise a hook that exists keeps its secret and its key. */
  readonly renews?: true;
}

export type DeliveryState = 'waiting' | 'building' | 'deployed' | 'removed' | 'skipped' | 'failed';

export type Delivery = {
  readonly id: string;
  readonly atMs: number;
  readonly branch: string;
  readonly state: DeliveryState;
  /** The host that has taken it. */
  readonly host?: string;
  readonly commit?: string;
  readonly build?: Pick<BuildName, 'host' | 'id'>;
  readonly text?: string;
};

export interface HookView extends HookSettings {
  readonly app: string;
  /** The line for the forge. Null: the repository is public. */
  readonly deployKey: string | null;
  /** The newest comes first. */
  readonly deliveries: readonly Delivery[];
  /** Only in the answer to the request that has created it. */
  readonly secret?: string;
}

export function isPending({ state }: Delivery): boolean {
  return state === 'waiting' || state === 'building';
}
