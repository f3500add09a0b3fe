// Has the hosts verify the images that a command is about to rely on.

import type { Cluster } from '../../../client/cluster.ts';
import type { ImageDamages } from '../../model/missing-images.ts';
import type { Report } from '../report.ts';

interface Asker {
  readonly app: string;
  readonly report: Pick<Report, 'warn'>;
  readonly cluster: Pick<Cluster, 'post'>;
}

type Subject = { readonly images: readonly string[] } | { readonly release: number | 'previous' };

/** An agent of version 0.4.0 cannot verify, and newer hosts do it again before a start. So a failure counts as no damage. */
export async function verifyStored({ app, cluster, report }: Asker, subject: Subject): Promise<ImageDamages> {
  const reply = await cluster.post(`/v1/apps/${app}/verify-images`, subject, { timeoutMs: 30_000 }).catch(() => null);
  const { damaged = [], lost = [] } = reply?.status === 200 ? (reply.value as Partial<ImageDamages>) : {};
  for (const { host, damage } of damaged) report.warn(`A stored image of ${app} is damaged on ${host}: ${damage}.`);
  return { damaged, lost };
}

/** For a command that has no files to upload. */
export async function requireSoundImages(asker: Asker, release: number | 'previous'): Promise<void> {
  if ((await verifyStored(asker, { release })).lost.length === 0) return;
  const name = release === 'previous' ? 'the previous release' : `r${release}`;
  throw new Error(
    `No host has a sound copy of the images of ${name}, so nothing was changed. To upload them again, check out that version and run: stellwerk deploy`,
  );
}
