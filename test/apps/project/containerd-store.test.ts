// No Docker daemon runs in the tests. The descriptions of images have the fields that its source gives them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { originByStatus, originOf } from '../../../src/apps/project/sources/image-origin.ts';
import { parseReference, type RegistryReference } from '../../../src/oci/reference.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, top, useProjectFolder, write } from './project-folder.ts';

const [Id, other] = ['a', 'b'].map((digit) => `sha256:${digit.repeat(64)}`);
const Metadata = { LastTagTime: '2026-03-01T09:00:00Z' };
const classic = { Id, RepoDigests: [`shop@${other}`], Metadata: { LastTagTime: '0001-01-01T00:00:00Z' } };
const containerd = { Id, RepoDigests: [`shop@${Id}`], Metadata, Created: '2026-02-01T09:00:00Z' };
const pulledFrom = (Repository: string) => ({ Pull: [{ Repository }] });

describe('a local image', () => {
  it.each([
    ['pulled into the classic store', { kind: 'pulled' }, classic],
    ['tagged in the classic store', { kind: 'own' }, { ...classic, Metadata }],
    ['built by Podman', { kind: 'own' }, { Id, RepoDigests: [`localhost/shop@${other}`] }],
    ['recorded as pulled', { kind: 'pulled' }, { ...containerd, Identity: pulledFrom('docker.io/library/shop') }],
    ['pulled under another name', { kind: 'own' }, { ...containerd, Identity: pulledFrom('docker.io/library/base') }],
    ['built and pushed', { kind: 'own' }, { ...containerd, Identity: { Build: [{}], ...pulledFrom('shop') } }],
    ['not recorded', { kind: 'unrecorded', isFresh: false }, containerd],
    [
      'named when it was new',
      { kind: 'unrecorded', isFresh: true },
      { ...containerd, Created: '2026-03-01T08:59:55Z' },
    ],
  ])('that was %s is %j', (_, origin, inspected) => expect(originOf('shop:1', inspected)).toEqual(origin));

  it.each([
    ['registry.example/shop', 200, 'pulled'],
    ['registry.example/shop', 404, 'own'],
    ['registry.example/shop', 401, null],
    ['shop', 401, 'own'],
    ['shop', 0, null],
  ])('%s, for whose id the registry answers %d, is %s', (name, status, origin) =>
    expect(originByStatus(parseReference(name) as RegistryReference, status)).toBe(origin),
  );
});

describe('--builder docker', () => {
  useProjectFolder();

  it('saves the image by a temporary tag, because the store does not know the reported id', async () => {
    await writeArchive(join(top, 'built.tar'), { Cmd: ['/server'] }, [{ name: 'server', mode: 0o755 }]);
    const docker = `#!/bin/sh
cd '${top}'
case "$1 $2" in
  'buildx build') for word; do case $word in
    --iidfile=*) echo ${Id} > "\${word#*=}" ;;
    --pull) echo yes > pulled ;;
    --tag=*) echo "\${word#*=}" > tags ;;
  esac; done ;;
  save*) grep -qx "$3" tags && cp built.tar "\${2#*=}" ;;
  'image rm') sed -i "/^$4$/d" tags ;;
esac`;
    write({ Dockerfile: 'FROM scratch', 'bin/docker': docker });
    vi.stubEnv('PATH', `${join(folder, 'bin')}:${process.env.PATH}`);
    const { content, configOf } = await build('', [], { builder: 'docker', pull: true });
    expect(configOf(content.processes.web).executable).toBe('/server');
    expect(content.origins).toEqual([{ kind: 'engine', name: 'Dockerfile', programs: ['web'] }]);
    expect(readFileSync(join(top, 'pulled'), 'utf8')).toBe('yes\n');
    expect(readFileSync(join(top, 'tags'), 'utf8')).toBe('');
  });
});
