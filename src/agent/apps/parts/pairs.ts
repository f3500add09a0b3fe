// Gives the standbys the releases, images and certificates that they copy between sites.
import { keyFileOf } from '../../../apps/setup/keys.ts';
import { deployAuthority } from '../../../features/access/deploy-key.ts';
import { type Standbys, startStandbys } from '../../../features/sites/standby/start.ts';
import { imageParts } from '../image-routes.ts';
import type { AppsContext } from './context.ts';
import type { ReleaseAccess } from './release-access.ts';
import type { Routing } from './routing.ts';
import type { Volumes } from './volumes.ts';

export function startPairs(
  context: AppsContext,
  { router, notes, releases }: Routing & Volumes & ReleaseAccess,
): Standbys {
  const { options, lifetime, later, settings, state, role } = context;
  const { cluster: peers, sync, records, http } = options;
  const parts = imageParts({ sync, peers, http });
  return startStandbys(
    {
      ...{ ...options, settings, state, role, notes: notes.ofHosts, release: releases.find },
      secretsKeyFile: keyFileOf(options.configDir, 'secrets'),
      certificates: router.certificateExchange,
      imagePart: async (path, piece) => Buffer.from(await parts.part(path, piece), 'base64'),
      signer: () => deployAuthority(options).sign,
      recordsVersion: (kind, prefix) => records.version(kind, prefix),
      onCleared: later.wake,
    },
    lifetime,
  );
}
