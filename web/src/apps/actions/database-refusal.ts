import { addedEntries, limitRefusals } from '../../../../src/apps/deployment/check/database-rules.ts';
import type { ProcessView } from '../../../../src/apps/model/api.ts';
import type { Release } from '../../../../src/apps/model/release.ts';
import { changedPasswords } from '../../../../src/apps/model/secret-release.ts';
import { serverImageOf } from '../../../../src/features/databases/engines.ts';
import { databasesOf } from '../../../../src/features/databases/of-release.ts';
import { otherVersionRefusal } from '../../../../src/features/databases/other-versions.ts';
import { versionRefusal } from '../../../../src/features/databases/versions.ts';

/** Why the browser must not deploy `release` after `old`. `filled` are the volumes with data. */
export function databaseRefusal(
  old: Release,
  release: Release,
  filled: readonly string[],
  running: readonly Pick<ProcessView, 'volumes'>[] = [],
): string | null {
  return (
    otherVersionRefusal(release.app, addedEntries(old, release), filled) ??
    versionRefusal(release.app, old, release, filled) ??
    limitRefusals(old, release, running)[0] ??
    needsEarlierStep(old, release)
  );
}

/** The browser cannot sign the release in which the command changes a database first. */
function needsEarlierStep(old: Release, release: Release): string | null {
  const [password] = release.prepare ? changedPasswords(old, release.secrets) : [];
  if (password !== undefined)
    return `This release has another ${password}, which its database needs before prepare runs. Use the command.`;
  // If the code failed, the database would return to an image that may not read what the other one has written.
  const changed = databasesOf(release).find(({ name, process }) => {
    const present = old.processes[name];
    return (
      present && `${present.volumes}` === `${process.volumes}` && serverImageOf(present) !== serverImageOf(process)
    );
  });
  return changed
    ? `This release has another image of ${changed.name}, which must change before the code. Use the command.`
    : null;
}
