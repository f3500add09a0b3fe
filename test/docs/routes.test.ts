// The parts of an agent declare their WebSockets when they start. So this test writes their table, and not
// `npm run generate`, which must work without a build.
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { pageWithTables } from '../../scripts/docs/tables.mjs';
import { root } from '../../scripts/run.mjs';
import { startAgents } from '../web/agents.ts';
import { type RouteIndex, routeTables } from './route-tables.ts';

const page = 'docs/reference/routes.md';

test(`${page} is current; to write it, run: npm test -- test/docs/routes --update`, async () => {
  const agents = await startAgents(['first']);
  onTestFinished(() => agents.stop());
  const index = (await agents.all[0]?.get('/v1')) as RouteIndex;
  await expect(pageWithTables(page, routeTables(index))).toMatchFileSnapshot(join(root, page));
});
