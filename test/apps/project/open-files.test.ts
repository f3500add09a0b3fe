import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder } from './project-folder.ts';

useProjectFolder();

const search = '/usr/share/elasticsearch';

it.each([
  [search, '', 65_536],
  [search, 'ulimits: {nofile: 100000}', 16_384],
  ['/usr/share/other', '', 16_384],
])('a server in %s with the keys "%s" has a fileno-limit of %d', async (home, keys, limit) => {
  await writeArchive(join(folder, 'image.tar'), { Cmd: [`${home}/bin/server`] }, [
    { name: `.${home}/bin/server`, mode: 0o755 },
  ]);
  const { content, configOf } = await build(`image: ./image.tar\n${keys}`);
  expect(configOf(content.processes.web).filenoLimit).toBe(limit);
});
