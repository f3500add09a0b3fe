// Checks for files that a release would show to visitors.

import { toBytes } from '../../../base/byte-text.ts';
import type { Release } from '../../model/release.ts';
import { someOf } from '../../project/image/incomplete.ts';
import { unbuiltSiteRefusal } from '../../project/unbuilt-site.ts';
import type { Candidate } from '../candidate.ts';
import { knownNumber } from '../candidate.ts';
import { privateUrls, withFolders } from '../cluster/private-urls.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

export async function unbuiltSite({ release, old, build }: Candidate): Promise<Findings> {
  if (!build) return [];
  const sentAs = (path: string) => build.built.files.find(([each]) => each === toBytes(`/${path}`))?.[1];
  const refusal = await unbuiltSiteRefusal({ ...build.project, sentAs }, release, old);
  return [...findings('refusal', 'source-public', refusal), ...findings('doubt', 'build-doubt', build.doubts)];
}

/** The routers withhold the private files of all other folders. */
function confirmedOf(release: Release): Release {
  return withFolders(release, (path) => release.confirmedFolders?.includes(path) === true);
}

/** A rollback is urgent, and must be able to replace a release that no host can read. So a failed search finds nothing. */
export async function publishedPrivateFiles(candidate: Candidate): Promise<Findings> {
  const { session, view, release, old, upload, plan } = candidate;
  const serving = old && view?.release ? { number: view.release, release: confirmedOf(old) } : null;
  const number = knownNumber(candidate) ?? plan?.release;
  if (number === undefined || (serving === null && !upload)) return [];
  const next = { number, release: confirmedOf(release), ...(upload && { images: upload.images }) };
  const added = await privateUrls(session.cluster, next, serving).catch(() => []);
  if (added.length === 0) return [];
  const unlike = serving === null ? '' : `, and that r${serving.number} does not publish`;
  return findings('doubt', 'private-files', `r${number} publishes files that look private${unlike}: ${someOf(added)}.`);
}
