// What a warning alone would let serve wrongly.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeArchive } from '../../apps/project/oci-archive.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'a'.repeat(64)}\nsize 12345\n`;
const service = (keys: string) => `services: {web: {image: ./image.tar, ports: ["80:8000"], ${keys}}}\n`;
const reference = (name: string) => `"\${${name}}"`;

it.each([
  ['Pointers of Git LFS', { 'index.html': '', 'logo.png': pointer }],
  ['ADMIN_PASSWORD is empty', { 'compose.yaml': service(`environment: {PASSWORD: ${reference('ADMIN_PASSWORD')}}`) }],
  ['starts a development server (vite)', { 'compose.yaml': service('command: [/bin/vite]') }],
  [
    'stays as it is in PASSWORD',
    { 'stellwerk.yaml': `image: ./image.tar\nenviron: {PASSWORD: ${reference('ADMIN_PASSWORD')}}\n` },
  ],
])('a script needs --yes for: %s', async (text, files) => {
  const { exits, folder, model } = await modelCommands(new ModelCluster(1));
  const cwd = folder('shop', files);
  const programs = ['server', 'bin/vite'].map((name) => ({ name, mode: 0o755, content: name }));
  if (!('index.html' in files)) await writeArchive(join(cwd, 'image.tar'), { Cmd: ['/server'] }, programs);
  expect(await exits(1, 'deploy', { cwd })).toContain(text);
  expect(model.state.apps.shop).toBeUndefined();
  await exits(0, 'deploy --yes', { cwd });
  // An empty variable has a spelling that confirms it.
  folder('shop', { 'robots.txt': '' });
  if (!text.includes('is empty')) expect(await exits(0, 'deploy', { cwd })).toContain(text);
});

it('a domain loses https only with consent', async () => {
  const { exits, folder } = await modelCommands(new ModelCluster(1));
  const site = (name: string, keys: string) => ({
    cwd: folder(name, { 'index.html': name, 'stellwerk.yaml': `http: shop.example.com\n${keys}` }),
  });
  await exits(0, 'deploy', site('old', ''));
  expect(await exits(1, 'deploy --take-from old', site('new', 'tls: off'))).toContain('shop.example.com loses https');
});
