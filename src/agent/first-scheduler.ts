import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../base/replace-file.ts';

/**
 * The scheduler of a new cluster, because a host without one does not lead. It keeps the last schedule that has roles
 * instead of making an empty one. So nothing stops if such a host leads after others have got a real scheduler.
 */
const text = `-- The scheduler of a new cluster. It keeps what runs and starts nothing.
-- Replace it by your own, the same on all hosts: docs/verwalter-scheduler.md
local function scheduler(input)
  for _, schedule in ipairs(input.parents) do
    if schedule.roles and next(schedule.roles) then return { schedule = schedule } end
  end
  return { schedule = { roles = {}, nodes = {} } }
end

return { scheduler = scheduler, strict = true }
`;

const fileOf = (configDir: string): string => join(configDir, 'scheduler', 'v1', 'main.lua');

export function hasFirstScheduler(configDir: string): boolean {
  try {
    return readFileSync(fileOf(configDir), 'utf8') === text;
  } catch {
    return false;
  }
}

/** Does nothing if there is a scheduler. */
export function writeFirstScheduler(configDir: string): void {
  if (existsSync(join(configDir, 'scheduler'))) return;
  const file = fileOf(configDir);
  mkdirSync(join(file, '..'), { recursive: true, mode: 0o755 });
  replaceFile(file, text, { mode: 0o644, temporary: `${file}.new`, durable: true });
}
