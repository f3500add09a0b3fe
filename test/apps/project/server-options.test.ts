import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder } from './project-folder.ts';

useProjectFolder();

const preload = ['postgres', '-c', 'shared_preload_libraries=vectors.so'];

async function built(engine: string, Cmd: string[]) {
  const files = ['sh', 'entry'].map((name) => ({ name: `bin/${name}`, mode: 0o755, content: 'x' }));
  await writeArchive(join(folder, `${Cmd.length}.tar`), { Entrypoint: ['entry'], Cmd }, files);
  const manifest = `processes: {}\ndatabases: {db: {image: ./${Cmd.length}.tar, engine: "${engine}", args: [--own]}}`;
  const { content, configOf } = await build(manifest);
  return { line: configOf(content.processes.db).arguments.join(' ') };
}

describe('the options in the command of a database image', () => {
  it('come before the derived ones', async () => {
    const { line } = await built('postgres:16', preload);
    expect(line).toMatch(/^postgres -c shared_preload_libraries=vectors.so --shared_buffers.* --own$/);
    expect((await built('redis:7', ['redis-server', '/etc/redis.conf'])).line).toContain(
      ' sh /etc/redis.conf --appendonly',
    );
  });
});
