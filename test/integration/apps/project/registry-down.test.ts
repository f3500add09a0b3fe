import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Release } from '../../../../src/apps/model/release.ts';
import { BuildCache } from '../../../../src/apps/project/cache.ts';
import { movedTags } from '../../../../src/apps/project/sources/tags.ts';
import { writeArchive } from '../../../apps/project/oci-archive.ts';
import { build, top, useProjectFolder } from '../../../apps/project/project-folder.ts';
import { missingPrograms, skipped } from '../../../support/skipped.ts';
import { until } from '../../../support/until.ts';
import { type Served, serveRegistry } from '../../../system/vagga/images.ts';

const missing = missingPrograms('docker-registry', 'skopeo');

describe.skipIf(skipped(missing === null, 'deploying while a registry is down', missing ?? ''))(
  'an image of a registry',
  () => {
    useProjectFolder();
    let registry: Served;
    const name = (tag: string): string => `http://${registry.host}/team/db:${tag}`;

    async function push(tag: string, content: string): Promise<void> {
      const archive = join(top, 'db.tar');
      await writeArchive(archive, { Cmd: ['/db'] }, [{ name: 'db', mode: 0o755, content }]);
      const target = name(tag).replace('http:', 'docker:');
      execFileSync('skopeo', ['copy', '-q', '--dest-tls-verify=false', `docker-archive:${archive}`, target]);
    }

    async function stopRegistry(): Promise<void> {
      registry.stop();
      await until(() =>
        fetch(`http://${registry.host}/v2/`).then(
          () => false,
          () => true,
        ),
      );
    }

    beforeEach(async () => {
      registry = await serveRegistry(join(top, 'registry'));
    });
    afterEach(() => registry.stop());

    it('that is down is the one of the last deployment, with a warning', async () => {
      await push('1', 'old');
      const old = await build(`image: ${name('1')}`);
      await push('1', 'new');
      const last = await build(`image: ${name('1')}`);
      await stopRegistry();
      const offline = await build(`image: ${name('1')}`);
      expect(last.content.image).not.toBe(old.content.image);
      expect(offline.content).toEqual(last.content);
      expect(offline.warnings).toEqual([
        expect.stringMatching(/is unavailable. Using the image that it served .* ago.*ECONNREFUSED/),
      ]);
      await expect(build(`image: ${name('2')}`)).rejects.toThrow('ECONNREFUSED');
    });

    it('stays that of the serving release with pull: missing, also on another machine, until it is pulled', async () => {
      const manifest = `image: ${name('1')}\nvolumes: {/data: data}\npull: missing`;
      await push('1', 'old');
      const serving = (await build(manifest)).content as Release;
      await push('1', 'new');
      const cache = new BuildCache({ XDG_CACHE_HOME: join(top, 'other') });
      expect((await build(manifest, [], { serving, cache })).content).toEqual(serving);
      const pulled = (await build(manifest, [], { serving, pull: true })).content;
      expect([movedTags(serving, serving), movedTags(pulled, serving)]).toEqual([
        [],
        [{ process: 'web', text: expect.stringContaining(name('1')) }],
      ]);
      await stopRegistry();
      expect(await build(manifest, [], { serving, cache })).toMatchObject({ content: serving, warnings: [] });
      const empty = new BuildCache({ XDG_CACHE_HOME: join(top, 'third') });
      await expect(build(manifest, [], { serving, cache: empty })).rejects.toThrow(/ECONNREFUSED.*add: --pull/s);
    });

    it('stays as it is for the web process while another process follows the same tag', async () => {
      const image = `image: "${name('1')}"`;
      const manifest = `processes:\n  db: {${image}, volumes: {/data: data}}\n  web: {${image}, pull: missing}`;
      await push('1', 'old');
      const first = (await build(manifest)).content as Release;
      await push('1', 'new');
      const serving = (await build(manifest, [], { serving: first })).content as Release;
      expect(serving.processes.web).toEqual(first.processes.web);
      expect((await build(manifest, [], { serving })).content).toEqual(serving);
    });

    it('that has deleted the tag is not taken from the cache', async () => {
      await push('1', 'old');
      await build(`image: ${name('1')}`);
      execFileSync('skopeo', ['delete', '--tls-verify=false', name('1').replace('http:', 'docker:')]);
      await expect(build(`image: ${name('1')}`)).rejects.toThrow('status 404');
    });
  },
);
