// Has the hosts verify the images that a command is about to rely on.

import { callOrNull } from '../../../client/call.ts';
import type { BodyOf } from '../../../http/endpoint.ts';
import type { ImageDamages } from '../../model/missing-images.ts';
import type { Intent } from '../candidate.ts';
import type { Findings } from '../check/finding.ts';
import { findings } from '../check/finding.ts';
import type { Session } from '../session.ts';

type Subject = BodyOf<'POST /v1/apps/:app/verify-images'>;

/** The hosts verify again before a start, so a failure counts as no damage. */
export async function verifyStored({ app, cluster, report }: Session, subject: Subject): Promise<ImageDamages> {
  const found = await callOrNull(cluster, 'POST /v1/apps/:app/verify-images', {
    params: { app },
    body: subject,
    timeoutMs: 30_000,
  });
  const { damaged = [], lost = [] } = found ?? {};
  for (const { host, damage } of damaged) report.warn(`A stored image of ${app} is damaged on ${host}: ${damage}.`);
  return { damaged, lost };
}

/** The check for a command that has no files to upload. */
export async function damagedImages({ session, kept }: Intent): Promise<Findings> {
  if (session.options.plan || (await verifyStored(session, { release: kept ?? 'previous' })).lost.length === 0)
    return [];
  const name = kept === undefined ? 'the previous release' : `r${kept}`;
  const text = `No host has a sound copy of the images of ${name}, so nothing was changed. To upload them again, check out that version and run: stellwerk deploy`;
  return findings('error', 'images-damaged', text);
}
