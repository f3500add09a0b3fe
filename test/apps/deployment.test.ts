import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { candidateFindings } from '../../src/apps/deployment/check/checks.ts';
import { decide, requireConsent } from '../../src/apps/deployment/check/decide.ts';
import type { Finding } from '../../src/apps/deployment/check/finding.ts';
import { findings } from '../../src/apps/deployment/check/finding.ts';
import { Report } from '../../src/apps/deployment/report.ts';
import { answering } from '../cli/answering.ts';
import { releaseOf } from '../support/model-cluster.ts';

it('the library uses no terminal, command line or working folder', () => {
  const folder = fileURLToPath(new URL('../../src/apps/deployment', import.meta.url));
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  const forbidden =
    /\/(?:terminal|cli)\/|'commander'|'node:(?:readline|tty|process)|\bconsole\.\w|\bprocess\.(?:std|cwd|exit|argv|on\()/;
  expect(files).toContain('deploy.ts');
  expect(files.filter((name) => forbidden.test(readFileSync(join(folder, name), 'utf8')))).toEqual([]);
});

const one = (severity: Finding['severity'], more = {}) => findings(severity, 'code', severity, more);

it.each([
  [one('warning'), { strict: true }, ['warning: warning']],
  [one('doubt'), {}, ['warning: doubt', 'Deploy anyway?']],
  [one('doubt', { question: 'Create it?' }), {}, ['warning: doubt', 'Create it?']],
  [one('doubt'), { yes: true, strict: true }, ['warning: doubt']],
  [one('doubt'), { plan: true }, ['warning: doubt']],
  [one('doubt'), { plan: true, strict: true }, ['warning: doubt', expect.stringMatching(/^--strict stops/)]],
  [one('doubt'), { isUnchanged: true }, ['warning: doubt']],
  [one('doubt', { isBeyondRelease: true }), { isUnchanged: true }, ['warning: doubt', 'Deploy anyway?']],
  [[...one('refusal'), ...one('doubt')], { yes: true }, ['warning: doubt', 'refusal\nNothing was sent.']],
  [[...one('refusal'), ...one('doubt')], { plan: true, strict: true }, ['warning: doubt']],
  [one('error'), { plan: true }, ['error']],
])('decides on %j with %j', async (found, given, expected) => {
  const said: string[] = [];
  const prompter = { line: async () => '', confirm: async (question: string) => void said.push(question) };
  const report = new Report({ write: (_, lines) => said.push(...lines), prompter });
  const audience = { report, options: { json: false, wait: true, ...given } };
  try {
    await requireConsent(audience, decide(audience, found, { isUnchanged: 'isUnchanged' in given }).question);
  } catch (error) {
    said.push((error as Error).message);
  }
  expect(said).toEqual(expected);
});

it.each(['secrets', 'rollback'] as const)('%s finds a secret that hides the URL of a database', async (kind) => {
  const web = releaseOf('a').processes.web!;
  const processes = {
    web: { ...web, references: { DATABASE_URL: ['DB_PASSWORD'] } },
    db: { ...web, database: { engine: 'postgres', password: 'DB_PASSWORD' } },
  };
  const release = releaseOf('a', { processes, secrets: { DATABASE_URL: 'sealed', DB_PASSWORD: 'sealed' } });
  const found = await candidateFindings({ kind, session: answering({}), view: null, old: release, release });
  expect(found).toMatchObject([{ code: 'database-url-hidden', severity: 'warning' }]);
  const first = await candidateFindings({ kind, session: answering({}), view: null, old: null, release });
  expect(first).toMatchObject([{ code: 'database-url-hidden', severity: 'doubt' }]);
});
