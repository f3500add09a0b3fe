import { join } from 'node:path';
import { resolveInView } from '../../config/view.ts';
import type { Mount } from '../../native/container.ts';
import type { DesiredInstance, OwnVolume, VolumeUse } from '../instance/desired.ts';
import type { ContainerConfig } from './container.ts';
import type { Identity } from './identity.ts';
import { patternOf } from './pattern.ts';
import type { ProcessConfig } from './process.ts';
import type { SandboxConfig } from './sandbox.ts';

const appPattern = 'app@';

export interface VolumeUser {
  readonly sandboxName: string;
  readonly sandbox: SandboxConfig;
  readonly process: ProcessConfig;
  readonly container: ContainerConfig;
  readonly identity: Identity;
  readonly imageRoot: string;
}

type Bind = Mount & { readonly kind: 'bind' };

/** The folders in `volumes-dir` that these mounts use. */
export function ownVolumes(user: VolumeUser, mounts: readonly Mount[]): Pick<DesiredInstance, 'volumes'> {
  const { sandboxName, sandbox, process, container } = user;
  const { volumesDir, exclusiveVolumes } = sandbox;
  if (volumesDir === null) return {};
  const prefix = join(volumesDir, '/');
  const binds = mounts.filter(
    (mount): mount is Bind => mount.kind === 'bind' && !mount.readonly && mount.source.startsWith(prefix),
  );
  const names = binds.flatMap(({ source }) => source.slice(prefix.length).split('/', 1));
  const volumes = [...new Set(names)].map((name): OwnVolume => {
    const path = join(volumesDir, name);
    const shared = container.sharedVolumes.get(name);
    const whole = binds.find(({ source }) => source === path);
    const isGuest = shared?.guest === true && process.kind !== 'Daemon';
    return {
      path,
      isExclusive: exclusiveVolumes ?? patternOf(sandboxName) === appPattern,
      expected: process.volumes.get(name) ?? null,
      ...(shared && { sharing: { config: process.config, with: shared.with, isGuest, keepsOwner: shared.keepsOwner } }),
      ...(whole && { use: useOf(user, whole) }),
    };
  });
  return volumes.length === 0 ? {} : { volumes };
}

function useOf({ container, identity, imageRoot }: VolumeUser, { target, idMapped }: Bind): VolumeUse {
  const place = resolveInView({ root: imageRoot, mounts: new Map() }, target);
  const folder = place.kind === 'found' && place.stats.isDirectory() ? place : null;
  return {
    source: folder?.host ?? null,
    ofImage: folder !== null && container.imageMode ? [folder.stats.uid, folder.stats.gid] : null,
    user: [identity.uid, identity.gid],
    uidMap: idMapped ? [] : identity.uidMap,
    gidMap: idMapped ? [] : identity.gidMap,
  };
}
