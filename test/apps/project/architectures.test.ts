import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { architecturesToTry } from '../../../src/apps/project/sources/platform.ts';
import { sha256 } from '../../../src/oci/source.ts';
import { tarOf } from './oci-archive.ts';
import { build, folder, lithosImage, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

/** The start of an executable, up to `e_machine`. */
function elf(architecture: string): Buffer {
  const head = Buffer.alloc(20);
  head.write('\x7fELF');
  head.writeUInt16LE(architecture === 'amd64' ? 62 : 183, 18);
  return head;
}

/** Writes the layout `./image`, whose program is a script for an interpreter of each architecture. */
async function writeLayout(...architectures: string[]): Promise<void> {
  mkdirSync(join(folder, 'image/blobs/sha256'), { recursive: true });
  const blob = (content: Buffer | object) => {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    writeFileSync(join(folder, 'image/blobs/sha256', sha256(bytes)), bytes);
    return { digest: `sha256:${sha256(bytes)}`, size: bytes.length };
  };
  const manifests = [];
  for (const architecture of architectures) {
    const layer = blob(
      await tarOf([
        { name: 'bin/sh', mode: 0o755, content: elf(architecture) },
        { name: 'start', mode: 0o755, content: '#! /bin/sh -e\n' },
      ]),
    );
    const config = blob({ architecture, config: { Cmd: ['/start'] }, rootfs: { diff_ids: [layer.digest] } });
    manifests.push({ ...blob({ config, layers: [layer] }), platform: { os: 'linux', architecture } });
  }
  write({ 'image/index.json': JSON.stringify({ manifests }), 'image/oci-layout': '{"imageLayoutVersion":"1.0.0"}' });
}

const builtFor = async (...hosts: string[]) =>
  (await build('image: ./image', hosts)).content.processes.web?.architecture;

describe.each(['amd64', 'arm64'])('for hosts with %s', (own) => {
  const other = own === 'amd64' ? 'arm64' : 'amd64';

  it('a release has their variant of an image', async () => {
    await writeLayout('amd64', 'arm64');
    expect(await builtFor(own, own)).toBe(own);
  });

  it('an image without it is refused, unless another host can run it', async () => {
    await writeLayout(other);
    await expect(builtFor(own)).rejects.toThrow(
      new RegExp(`${other}.*Build the image for the architecture of the hosts: ${own}`),
    );
    expect(await builtFor(own, own, other)).toBe(other);
  });

  it('a folder names the architecture of its executable', async () => {
    write(lithosImage);
    writeFileSync(join(folder, 'bin/server'), elf(other));
    expect((await build('', [own])).content.processes.web?.architecture).toBe(other);
  });
});

it('prefers the architecture of this machine, which a host without a report is assumed to have', () => {
  expect(architecturesToTry(['arm64', 'arm64', 'amd64'], 'amd64')).toEqual(['amd64', 'arm64']);
  expect(architecturesToTry(['arm64', null], 'amd64')).toEqual(['amd64', 'arm64']);
  expect(architecturesToTry([], 'arm64')).toEqual(['arm64']);
});
