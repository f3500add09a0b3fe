// npm run check:lua: lints and type-checks the Lua files, except those in lua-unchecked.txt, which predate this check.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, root, run, succeeds } from './run.mjs';
import { useTestTools } from './test-tools.mjs';

useTestTools();

const unchecked = new Set(readFileSync(join(root, 'scripts', 'lua-unchecked.txt'), 'utf8').split('\n'));
const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard', '*.lua'], { cwd: root })
  .toString()
  .split('\n')
  .filter((file) => !unchecked.has(file) && existsSync(join(root, file)));

if (!succeeds('luacheck', ['--version'])) fail('luacheck is missing: apt-get install lua-check');
run('luacheck', ['--std', 'lua54', '--max-line-length', '160', '--quiet', '--no-color', ...files]);

if (!succeeds('lua-language-server', ['--version'])) fail('lua-language-server is missing: npm run test:install');
// The server checks a whole folder, so it gets one with only these files.
const folder = join(root, 'build', 'lua-check');
rmSync(folder, { recursive: true, force: true });
for (const file of files)
  cpSync(join(root, file), join(folder, file.replace(/^src\/(verwalter\/scheduler\/lib|apps\/policy)/, 'stellwerk')));
const settings = {
  'runtime.version': 'Lua 5.4',
  'diagnostics.neededFileStatus': { 'incomplete-signature-doc': 'Any' },
};
writeFileSync(join(folder, '.luarc.json'), JSON.stringify(settings));
const output = [`--logpath=${folder}.log`, `--metapath=${folder}.meta`];
run('lua-language-server', [`--check=${folder}`, '--checklevel=Warning', ...output], { quiet: true });
