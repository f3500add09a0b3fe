import type { GitPorts } from '../git/ports.ts';

export interface HookPorts extends GitPorts {
  readonly secretsKeyFile: string;
  /** False during an upgrade. */
  readonly acceptsChanges: () => boolean;
}
