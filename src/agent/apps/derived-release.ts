// Uploads a release that the agent has made from kept ones, with the key of its host.

import { releasePath } from '../../apps/model/missing-images.ts';
import type { Release } from '../../apps/model/release.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { packRelease } from '../../apps/project/image/pack-release.ts';
import { errorText } from '../../base/error-text.ts';
import { realTime } from '../../client/clock.ts';
import { poll } from '../../client/poll.ts';
import { RequestFailure } from '../../http/route.ts';
import type { Signer } from '../../sync/push/signer.ts';
import { upload } from '../../sync/push/upload.ts';
import type { Releases } from './releases.ts';

export interface DerivedReleaseOptions {
  readonly state: () => AppsState | null;
  readonly release: Releases['find'];
  readonly hasRelease: Releases['has'];
  /** Of this agent. */
  readonly addr: string;
  /** Null: the shares of apps do not trust deploy.key. */
  readonly signer: () => Signer | null;
}

const uploadMs = 40_000;
/** The scheduler's input follows the disk within a moment. After this time, the scheduler asks the sender to retry. */
const readMs = 5_000;

/** Returns its id. `instead` is the advice if this host cannot sign. */
export async function uploadDerived(
  options: DerivedReleaseOptions,
  app: string,
  release: Release,
  instead = '',
): Promise<string> {
  const sign = options.signer();
  if (sign === null)
    throw new RequestFailure(
      409,
      `this host cannot sign a release, because the shares of apps do not trust its deploy.key. ${instead}`.trim(),
    );
  const { id, scan } = packRelease(release);
  const [path, signal] = [releasePath(app, id), AbortSignal.timeout(uploadMs)];
  try {
    // One host is enough, because the schedule gets a copy of a release in use.
    await upload({ path, scan, sign, signal, mode: 'append', targets: [options.addr], wait: 1, onEvent() {} });
  } catch (error) {
    throw new RequestFailure(422, `no host has taken the release: ${errorText(error)}`);
  }
  await poll(realTime, readMs, async () => options.hasRelease(app, id), Boolean, 25);
  return id;
}
