import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { appsLibrary } from '../../src/apps/policy/library.ts';
import { readIdentity } from '../../src/features/access/identity.ts';
import { readDevcontainer } from '../../src/vagga/config/devcontainer.ts';
import { readDockerfile } from '../../src/vagga/dockerfile/read.ts';
import { readEnvironFile } from '../../src/vagga/run/command.ts';
import { jsonFile } from '../../src/vagga/version/json-file.ts';
import { readMetadata } from '../../src/verwalter/configuration/metadata.ts';
import { readTemplateTree } from '../../src/verwalter/render/template-tree.ts';
import { readSources } from '../../src/verwalter/scheduler/sources.ts';

const marked = (text: string) => Buffer.from(`\ufeff${text}`);
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');

let root: string;
beforeAll(() => {
  root = mkdtempSync(join(tmpdir(), 'windows-files-'));
});
afterAll(() => rmSync(root, { recursive: true }));

const put = (path: string, bytes: Uint8Array): string => {
  const file = join(root, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, bytes);
  return file;
};

describe.each([
  ['UTF-8 with a byte order mark', 'utf-8', marked],
  ['UTF-16', 'utf-16', utf16],
] as const)('files saved as %s', (_, folder, saved) => {
  it('work as templates and render files', () => {
    put(`${folder}/t/a.hbs`, saved('port={{port}}\r\n'));
    put(`${folder}/t/a.render.yaml`, saved('templates: { a: a.hbs }\r\ncommands: []\r\n'));
    const { templates, renderFiles } = readTemplateTree(join(root, folder, 't'));
    expect(renderFiles).toHaveLength(1);
    expect(templates.render('a.hbs', { port: 80 }, {})).toBe('port=80\r\n');
  });

  it('work as files of a build', () => {
    const project = join(root, folder);
    put(`${folder}/Dockerfile`, saved('FROM a'));
    put(`${folder}/.dockerignore`, saved('b'));
    expect(readDockerfile(project, null, null)).toMatchObject({ text: 'FROM a', ignore: 'b' });
    put(`${folder}/a.json`, saved('{"image":"alpine"}'));
    expect(jsonFile(project, 'a.json')).toEqual({ value: { image: 'alpine' } });
    expect(readDevcontainer(project, 'a.json')).not.toHaveProperty('reason');
  });

  it('work as scheduler modules', () => {
    put(`${folder}/scheduler/v1/main.lua`, saved('return {}'));
    expect(readSources(join(root, folder), appsLibrary).files).toEqual({ 'main.lua': 'return {}' });
  });

  it('work as variables, keys and tokens', () => {
    put(`${folder}/dev.env`, saved('COLOUR=blue\r\n'));
    expect(readEnvironFile('/none', join(root, folder), '/work/dev.env')).toMatchObject({
      value: new Map([['COLOUR', 'blue']]),
    });
    const key = 'ab'.repeat(32);
    const clusterKeyFile = put(`${folder}/key`, saved(`${key}\r\n`));
    const tokenFile = put(`${folder}/tokens`, saved('alice admin s3cret\r\n'));
    const identity = readIdentity({ host: '127.0.0.1', gossips: false, clusterKeyFile, tokenFile });
    expect(identity.keys).toEqual([Buffer.from(key, 'hex')]);
    expect(identity.tokens).toMatchObject([{ name: 'alice', role: 'admin', secret: 's3cret' }]);
  });
});

it('metadata has no byte order mark in its values', () => {
  put('m/version.txt', marked('v1'));
  put('m/shop.json', marked('{"a":1}'));
  expect(readMetadata(join(root, 'm'))).toEqual({ data: { version: 'v1', shop: { a: 1 } }, problems: [] });
});
