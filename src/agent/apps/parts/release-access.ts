// Reads the kept releases of apps, and uploads those that the agent makes from them.
import { deployAuthority } from '../../../features/access/deploy-key.ts';
import { type DerivedReleaseOptions, uploadDerived } from '../derived-release.ts';
import type { KeptActionOptions } from '../kept-actions.ts';
import { placedImages } from '../placed-images.ts';
import { keptReleases, type Releases } from '../releases.ts';
import type { AppsContext } from './context.ts';

export interface ReleaseAccess {
  readonly releases: Releases;
  readonly derived: DerivedReleaseOptions;
  readonly keptActions: KeptActionOptions;
}

export function releaseAccess({ options, settings, state }: AppsContext): ReleaseAccess {
  const { verwalter, cluster: peers, sync, records } = options;
  const releases = keptReleases(
    () => verwalter.metadata().runtime,
    (app) => placedImages(sync, settings()?.images ?? null, app),
  );
  const derived = {
    state,
    release: releases.find,
    hasRelease: releases.has,
    addr: peers.self.addr,
    signer: () => deployAuthority(options).sign,
  };
  const keptActions: KeptActionOptions = {
    ...derived,
    records,
    upload: (app, release) => uploadDerived(derived, app, release),
  };
  return { releases, derived, keptActions };
}
