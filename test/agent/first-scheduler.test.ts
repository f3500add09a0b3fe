import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ensureText } from '../../src/apps/setup/files.ts';
import { hasOwnScheduler, removeFirstScheduler } from '../../src/apps/setup/first-scheduler.ts';

const written = `-- The scheduler of a new cluster. It keeps what runs and starts nothing.
-- Replace it by your own, the same on all hosts: docs/verwalter-scheduler.md
local function scheduler(input)
  for _, schedule in ipairs(input.parents) do
    if schedule.roles and next(schedule.roles) then return { schedule = schedule } end
  end
  return { schedule = { roles = {}, nodes = {} } }
end

return { scheduler = scheduler, strict = true }
`;

it.each([
  ['removes the scheduler that an earlier setup wrote', written, false],
  ['keeps that scheduler after an edit', `${written}-- ours\n`, true],
])('setup %s', (_name, text, isOwn) => {
  const folder = mkdtempSync(join(tmpdir(), 'first-scheduler-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'scheduler', 'v1', 'main.lua');
  expect([hasOwnScheduler(folder), removeFirstScheduler(folder)]).toEqual([false, false]);
  ensureText(file, text);
  expect([hasOwnScheduler(folder), removeFirstScheduler(folder), existsSync(file)]).toEqual([isOwn, !isOwn, isOwn]);
});
