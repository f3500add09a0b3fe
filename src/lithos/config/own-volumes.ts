import { join } from 'node:path';
import type { Mount } from '../../native/container.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import { patternOf } from './pattern.ts';
import type { ProcessConfig } from './process.ts';
import type { SandboxConfig } from './sandbox.ts';

const appPattern = 'app@';

/** The folders in `volumes-dir` that these mounts use. */
export function ownVolumes(
  sandboxName: string,
  { volumesDir, exclusiveVolumes }: SandboxConfig,
  process: ProcessConfig,
  mounts: readonly Mount[],
): Pick<DesiredInstance, 'volumes'> {
  if (volumesDir === null) return {};
  const prefix = join(volumesDir, '/');
  const names = mounts.flatMap((mount) =>
    mount.kind === 'bind' && !mount.readonly && mount.source.startsWith(prefix)
      ? mount.source.slice(prefix.length).split('/', 1)
      : [],
  );
  const volumes = [...new Set(names)].map((name) => ({
    path: join(volumesDir, name),
    isExclusive: exclusiveVolumes ?? patternOf(sandboxName) === appPattern,
    expected: process.volumes.get(name) ?? null,
  }));
  return volumes.length === 0 ? {} : { volumes };
}
