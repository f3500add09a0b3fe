import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

beforeEach(() =>
  writeArchive(
    join(folder, 'app.tar'),
    { Cmd: ['server'] },
    ['sh', 'server', 'postgres'].map((name) => ({ name: `bin/${name}`, mode: 0o755, content: 'x' })),
  ),
);

const entry = 'databases: {db: {image: ./app.tar, engine: "postgres:18"}}';
const forUpgrade = async (manifest: string) => (await build(manifest, [], { upgraded: 'db' })).content;

describe('the build for an upgrade of a database', () => {
  it('runs neither the Dockerfile nor the build command of the app', async () => {
    write({ Dockerfile: 'NO INSTRUCTION' });
    const manifest = `${entry}\nprepare: migrate\nvolumes: {/files: files}\nstorage: {files: {copies: 2}, db: {copies: 0}}`;
    await expect(build(manifest)).rejects.toThrow('Dockerfile');
    const { processes, storage } = await forUpgrade(`${manifest}\nbuild-command: missing`);
    expect([Object.keys(processes), storage?.['db-18']]).toEqual([['db'], { copies: 0, log: true, durability: 'off' }]);
  });

  it.each([
    ['an entry', `image: ./app.tar\nprepare: server\n${entry}`, ['db']],
    ['an app of databases', `processes: {}\n${entry}`, ['db', 'shell']],
    [
      'a job with its volume and an own image',
      `image: ./app.tar\n${entry}\njobs: {save: {at: "0 3 * * *", image: ./app.tar, run: server, volumes: {/d: db-18}}}`,
      ['db', 'save'],
    ],
    [
      'a job with its volume and the main image',
      `image: ./app.tar\n${entry}\njobs: {save: {at: "0 3 * * *", run: server, volumes: {/d: db-18}}}`,
      ['web', 'db', 'save', 'shell'],
    ],
    [
      'a process that is the main program',
      'processes: {db: {image: ./app.tar, volumes: {/d: data}}, api: {image: ./app.tar}}',
      ['db', 'shell'],
    ],
  ])('makes the programs that a deployment would make, for %s', async (_, manifest, names) => {
    const [part, whole] = [await forUpgrade(manifest), (await build(manifest)).content].map(
      ({ processes, jobs, shell }) => ({ ...processes, ...jobs, ...(shell && { shell }) }),
    );
    expect(Object.keys(part!)).toEqual(names);
    expect(whole).toMatchObject(part!);
  });
});
