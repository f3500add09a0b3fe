import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { leftAlone, readTrackedList, trackedListName } from '../../../../../src/lithos/volumes/tracked-list.ts';
import { convert, services, useGit } from '../../../../apps/project/compose/converted.ts';
import { writeArchive } from '../../../../apps/project/oci-archive.ts';
import { build, folder, useProjectFolder, write } from '../../../../apps/project/project-folder.ts';
import { skippedWithout } from '../../../../support/skipped.ts';

const noGit = skippedWithout('projects in git', 'git');

useProjectFolder();

/** The image of a service that binds `db`, in which git tracks all files. */
async function imageWithTracked() {
  await writeArchive(join(folder, 'app.tar'), { Cmd: ['/serve'] }, [{ name: 'serve', mode: 0o755, content: 'x' }]);
  useGit('');
  execFileSync('git', ['add', 'db'], { cwd: folder });
  const { project } = await convert(services({ web: 'image: ./app.tar, user: "70:70", volumes: ["./db:/db"]' }));
  const { content, open } = await build('', [], { project });
  return open(content.processes.web?.image);
}

it.skipIf(noGit)('a release never updates a tracked database, nor the files that belong to it', async () => {
  const databases = ['a.db', 'a.db-journal', 'a.db-shm', 'a.db-wal', 'level.db/CURRENT'];
  write(Object.fromEntries([...databases, '1.sql'].map((path) => [`db/${path}`, 'x'])));
  const { scan, pieces } = await imageWithTracked();
  const chunks = pieces.flat().filter(({ places }) => places.some(({ file }) => file.path.endsWith(trackedListName)));
  const list = [...readTrackedList(Buffer.from(scan.read!(chunks)).toString())!];
  expect(list.filter(([, digest]) => digest !== leftAlone).map(([path]) => path)).toEqual(['1.sql']);
});

it.skipIf(noGit)('a private file keeps its mode in a volume that follows the project', async () => {
  write({ 'db/key': 'x', 'db/1.sql': 'y' });
  chmodSync(join(folder, 'db/key'), 0o600);
  const { entries } = await imageWithTracked();
  expect(['/db/key', '/db/1.sql'].map((path) => entries.find((each) => each.path === path))).toMatchObject([
    { mode: 0o600, uid: 70, mtime: 0 },
    { mode: 0o644, uid: 70, mtime: 0 },
  ]);
});
