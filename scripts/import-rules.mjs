// The direction of imports between the folders of src/, and from bench/ to test/.
// `npm run generate` turns it into rules for Biome.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fail, root } from './run.mjs';

/** The folders that each folder may import. It may also import all that these may import. */
export const below = {
  base: [],
  formats: ['base'],
  config: ['formats'],
  native: ['formats'],
  ssh: ['base'],
  terminal: ['base'],
  http: ['native'],
  oci: ['config', 'http'],
  cluster: ['http'],
  datacenters: ['cluster'],
  client: ['http'],
  vagga: ['oci', 'terminal'],
  lithos: ['oci', 'ssh', 'terminal'],
  cantal: ['cluster', 'config'],
  verwalter: ['config', 'datacenters', 'terminal'],
  sim: ['verwalter'],
  sync: ['client', 'lithos', 'cantal', 'verwalter'],
  apps: ['sync', 'vagga'],
  agent: ['apps'],
  quickstart: ['agent'],
  cli: ['quickstart'],
};

/** The agent does not import vagga, which would add a build system to the daemon. */
const excluded = { agent: 'vagga' };

const outsideSource = ['**/../bench/**', '**/../examples/**', '**/../test/**'];

function importable(folder) {
  return [...new Set(below[folder].flatMap((other) => [other, ...importable(other)]))];
}

/** The content of biome.imports.json. */
export function importRules() {
  const folders = readdirSync(join(root, 'src'));
  const unknown = folders.filter((folder) => !(folder in below));
  if (unknown.length > 0) fail(`src/${unknown[0]} has no import rule; add it to scripts/import-rules.mjs`);
  const overrides = folders.sort().map((folder) => {
    const allowed = importable(folder)
      .filter((other) => other !== excluded[folder])
      .sort();
    const refused = folders.filter((other) => other !== folder && !allowed.includes(other));
    const group = [...refused.map((other) => `**/../${other}/**`), ...outsideSource];
    const message = `src/${folder} may import only: ${allowed.join(', ') || 'itself'}. See scripts/import-rules.mjs.`;
    return refusing(`src/${folder}/**`, group, message);
  });
  const message = 'Tests do not import benchmarks. Move the shared code to test/support.';
  const ofWeb = refusing('web/src/**', ['**/src/cli/**'], 'The web UI imports only models: types and pure functions.');
  return { overrides: [...overrides, ofWeb, refusing('test/**', ['**/../bench/**'], message)] };
}

function refusing(files, group, message) {
  const noRestrictedImports = { level: 'error', options: { patterns: [{ group, message }] } };
  return { includes: [files], linter: { rules: { style: { noRestrictedImports } } } };
}
