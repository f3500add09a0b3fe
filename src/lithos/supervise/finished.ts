import { readDefinition } from '../instance/definition.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import { readStatus } from '../instance/state-dirs.ts';
import type { ContainerEnd } from '../tree/status.ts';
import { endOf } from './step.ts';

/** The end of a daemon with `restart: on-failure` that has finished under an earlier tree. `dir` is its state dir. */
export function earlierFinish({ name, mayFinish, instanceJson }: DesiredInstance, dir: string): ContainerEnd | null {
  const status = mayFinish ? readStatus(dir) : null;
  if (status?.phase !== 'ended' || status.exitCode !== 0) return null;
  return readDefinition(dir, name)?.instanceJson === instanceJson ? endOf(status, status.endedAtMs) : null;
}
