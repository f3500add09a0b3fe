// Docker with the containerd store is replaced by a script that gives its answers.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { sha256 } from '../../../src/oci/source.ts';
import { type TarEntry, tarOf } from './oci-archive.ts';
import { build, folder, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

/** The index lists both variants, and the archive has the files of those that are `pulled`. */
async function installDocker(described: string, pulled: readonly string[]): Promise<void> {
  const files: TarEntry[] = [];
  const add = (type: string, value: Buffer | object, isThere = true) => {
    const content = Buffer.isBuffer(value) ? value : Buffer.from(JSON.stringify(value));
    if (isThere) files.push({ name: `blobs/sha256/${sha256(content)}`, content });
    return {
      mediaType: `application/vnd.oci.image.${type}`,
      digest: `sha256:${sha256(content)}`,
      size: content.length,
    };
  };
  const layer = add('layer.v1.tar', await tarOf([{ name: 'server', mode: 0o755, content: 'x' }]));
  const manifests = ['arm64', 'amd64'].map((architecture) => {
    const [platform, rootfs] = [{ os: 'linux', architecture }, { diff_ids: [layer.digest] }];
    const config = add('config.v1+json', { ...platform, rootfs, config: { Cmd: ['/server', architecture] } });
    const manifest = { schemaVersion: 2, config, layers: [layer] };
    return { ...add('manifest.v1+json', manifest, pulled.includes(architecture)), platform };
  });
  const index = add('index.v1+json', { schemaVersion: 2, manifests });
  files.push({ name: 'index.json', content: JSON.stringify({ schemaVersion: 2, manifests: [index] }) });
  const answer = JSON.stringify([{ Id: index.digest, Architecture: described }]);
  write({
    'bin/docker': `#!/bin/sh\nif [ $1 = save ]; then cp ${folder}/saved.tar "\${2#*=}"; else echo '${answer}'; fi\n`,
  });
  writeFileSync(join(folder, 'saved.tar'), await tarOf(files));
  vi.stubEnv('PATH', `${folder}/bin:${process.env.PATH}`);
}

async function variantFor(...hosts: readonly string[]): Promise<string | undefined> {
  const { content, configOf } = await build('image: docker-daemon:shop', hosts);
  return configOf(content.processes.web).arguments[0];
}

describe('an image of the local Docker', () => {
  it('is taken for the architecture of the hosts, also after a deployment to other hosts', async () => {
    await installDocker('arm64', ['arm64', 'amd64']);
    expect([await variantFor('amd64'), await variantFor('arm64')]).toEqual(['amd64', 'arm64']);
  });

  it.each(['amd64', 'arm64'])('is found if only its variant for %s was pulled', async (architecture) => {
    await installDocker('', [architecture]);
    expect([await variantFor(architecture), await variantFor('amd64', 'arm64')]).toEqual([architecture, architecture]);
  });
});
