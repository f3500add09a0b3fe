import type { Candidate } from '../candidate.ts';
import { type Findings, findings } from './finding.ts';

/** Suggests the login for a stage that shows the data of another app to everybody. */
export function openData({ session: { app }, release: { router, routes }, dataSource }: Candidate): Findings {
  if (dataSource === undefined || routes.length === 0 || (router?.login ?? router?.basicAuth ?? router?.allow))
    return [];
  const text = `${app} has the data of ${dataSource.app}, and the router admits everybody. To admit only your team, add "login: team" to the stage in stellwerk.yaml.`;
  return findings('note', 'data-open', text);
}
