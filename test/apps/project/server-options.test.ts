import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Release } from '../../../src/apps/model/release.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, useProjectFolder } from './project-folder.ts';

useProjectFolder();

const preload = ['postgres', '-c', 'shared_preload_libraries=vectors.so'];

async function built(engine: string, Cmd: string[], serving?: Partial<Release>) {
  const files = ['sh', 'entry'].map((name) => ({ name: `bin/${name}`, mode: 0o755, content: 'x' }));
  await writeArchive(join(folder, `${Cmd.length}.tar`), { Entrypoint: ['entry'], Cmd }, files);
  const manifest = `processes: {}\ndatabases: {db: {image: ./${Cmd.length}.tar, engine: "${engine}", args: [--own]}}`;
  const { content, configOf, warnings } = await build(manifest, [], [], serving && { serving: serving as Release });
  return { content, warnings, line: configOf(content.processes.db).arguments.join(' ') };
}

describe('the options in the command of a database image', () => {
  it('come before the derived ones, also in the next release', async () => {
    const { content, line } = await built('postgres:16', preload);
    expect(line).toMatch(/^postgres -c shared_preload_libraries=vectors.so --shared_buffers.* --own$/);
    expect((await built('postgres:16', preload, content)).content).toEqual(content);
    expect((await built('redis:7', ['redis-server', '/etc/redis.conf'])).line).toContain(
      ' sh /etc/redis.conf --appendonly',
    );
  });

  it('follow each change of an image without a digest', async () => {
    let serving: Partial<Release> | undefined;
    for (const words of [['postgres'], preload, [...preload, '-c', 'cron.database_name=app']]) {
      const { content, line } = await built('postgres:16', words, serving);
      expect(line).toContain(`${words.join(' ')} --shared_buffers`);
      serving = content;
    }
  });

  it('do not restart a database that version 0.4.0 has started without them', async () => {
    const before = await built('postgres:16', ['postgres']);
    Reflect.deleteProperty(before.content.processes.db!.database!, 'followsImage');
    expect((await built('postgres:16', ['postgres'], before.content)).content).toEqual(before.content);
    const { line, warnings } = await built('postgres:16', preload, before.content);
    expect([line, warnings[0]]).toEqual([before.line, expect.stringContaining('vectors.so')]);
  });
});
