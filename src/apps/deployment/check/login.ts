import type { Candidate } from '../candidate.ts';
import { type Findings, findings } from './finding.ts';

/** An outdated checkout or a rollback removes the key without anybody having written that. */
export function removedLogin({ session: { app }, release, old }: Candidate): Findings {
  if (old?.router?.login === undefined || release.router?.login !== undefined) return [];
  return findings(
    'warning',
    'login-removed',
    `This release has no "login: team", so ${app} no longer asks its visitors to log in.`,
  );
}
