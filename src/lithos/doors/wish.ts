import type { NumberRange } from '../../config/ids.ts';

/** What an instance gets in the door network. Changes apply without a restart. */
export interface NetworkWish {
  readonly door: {
    readonly port: number;
    readonly target: number | null;
    readonly drainMs: number;
    /** It stops after this time without use, and starts for the next connection. */
    readonly sleepAfterMs?: number;
  } | null;
  /** Processes of other sandboxes that it may connect to, as `SANDBOX/NAME`. */
  readonly doors: readonly string[];
  /** For those of them that it may reach only by their name, and only at these ports. */
  readonly ports?: Readonly<Record<string, readonly number[]>>;
  /** Networks that it may connect to, besides the internet. */
  readonly networks: readonly string[];
  readonly hostPorts: readonly NumberRange[];
  /** It may connect only to doors, names and the containers of its sandbox. */
  readonly isOffline?: true;
  /** The file of the host that names its resolvers. */
  readonly resolvConf: string;
  /** The process of the sandbox that it belongs to. Its name and aliases lead to the instance itself. */
  readonly ownName?: string | undefined;
  /** Further names, by the process of the sandbox. */
  readonly aliases?: Readonly<Record<string, readonly string[]>>;
}
