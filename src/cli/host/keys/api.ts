// What `stellwerk keys replace` asks of `stellwerk _keys` on each host. Both are JSON, so no key appears on a command line.

import type { KeyChange, KeyName, Phase } from '../../../apps/setup/key-change.ts';
import type { Retirement } from '../../../features/backups/model/api.ts';
import type { Answer } from '../../../http/endpoint.ts';

export interface HostKeys {
  /** The keys that this host has. */
  readonly names: readonly KeyName[];
  /** Why a key cannot be replaced on this host. */
  readonly obstacles: Readonly<Partial<Record<KeyName, string>>>;
  readonly change: KeyChange | null;
  /** The names of the tokens that an administrator has written into the file. They stay. */
  readonly ownTokens: readonly string[];
}

export interface StepRequest {
  readonly owner: string;
  readonly name: KeyName;
  readonly phase: Phase;
  /** Absent for the keys that each host creates itself. */
  readonly key?: string | undefined;
}

export interface StepResult {
  readonly conversion?: Answer<'POST /v1/keys/convert'>;
  readonly retirement?: Retirement;
  /** The backups had this password already. */
  readonly isUnchanged?: boolean;
  /** The step is not done, and succeeds when this ends. */
  readonly waitsFor?: string;
}

/** Request and answer of each call. */
export interface KeyCalls {
  inspect: [Record<string, never>, HostKeys];
  /** Creates the change, or takes it over. */
  begin: [Pick<KeyChange, 'owner' | 'began' | 'names'>, KeyChange];
  step: [StepRequest, StepResult];
  finish: [Pick<KeyChange, 'owner'>, Record<string, never>];
}
