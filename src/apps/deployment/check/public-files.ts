// Checks for files that a release would show to visitors.

import { toBytes } from '../../../base/byte-text.ts';
import { someOf } from '../../project/image/incomplete.ts';
import { judgeUnbuiltSite } from '../../project/unbuilt-site.ts';
import { unpublishedIn } from '../build/published.ts';
import type { Candidate } from '../candidate.ts';
import { knownNumber } from '../candidate.ts';
import { privateUrls, withFolders } from '../cluster/private-urls.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';
export async function unbuiltSite({ session, release, old, build }: Candidate): Promise<Findings> {
  if (!build) return [];
  const sentAs = (path: string) => build.built.files.find(([each]) => each === toBytes(`/${path}`))?.[1];
  const unpublished = unpublishedIn(session, old ?? undefined);
  const { warning, refusal } = await judgeUnbuiltSite({ ...build.project, sentAs }, release, unpublished);
  return [...findings('doubt', 'source-public', warning), ...findings('refusal', 'source-public', refusal)];
}

/** A rollback is urgent, and must be able to replace a release that no host can read. So a failed search finds nothing. */
export async function publishedPrivateFiles(candidate: Candidate): Promise<Findings> {
  const { session, view, release, old, upload, plan } = candidate;
  const serving = old && view?.release ? { number: view.release, release: old } : null;
  const number = knownNumber(candidate) ?? plan?.release;
  if (number === undefined || (serving === null && !upload)) return [];
  const unchosen = withFolders(release, (path) => !release.publicFolders?.includes(path));
  const next = upload ? { number, release: unchosen, images: upload.images, isJudged: true } : { number, release };
  const added = await privateUrls(session.cluster, next, serving).catch(() => []);
  if (added.length === 0) return [];
  const unlike = serving === null ? '' : `, and that r${serving.number} does not publish`;
  return findings('doubt', 'private-files', `r${number} publishes files that look private${unlike}: ${someOf(added)}.`);
}
