// Pairs of builds of other people's code that differ by a small change of the source.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/native/load.ts';
import { need } from '../programs.ts';

/** Writes the original or the changed build into an empty folder. */
export type Build = (folder: string, isChanged: boolean) => void;

function pprof(folder: string, ...options: readonly string[]): void {
  execFileSync(need('go'), ['build', ...options, '-o', join(folder, 'pprof'), 'cmd/pprof'], {
    cwd: folder,
    env: { ...process.env, CGO_ENABLED: '0' },
  });
}

/** The change adds a statement, which moves all later code and data. */
function goProgram(...options: readonly string[]): Build {
  return (folder, isChanged) => {
    if (!isChanged) return pprof(folder, ...options);
    const root = execFileSync(need('go'), ['env', 'GOROOT'], { encoding: 'utf8' }).trim();
    const file = join(root, 'src/cmd/vendor/github.com/google/pprof/internal/driver/driver.go');
    const source = readFileSync(file, 'utf8');
    const changed = source.replace(/^func PProf\(.*\{$/m, '$&\n\tfmt.Println("starting with", eo)');
    if (changed === source) throw new Error(`${file} has no function PProf`);
    writeFileSync(`${folder}.go`, changed);
    writeFileSync(`${folder}.json`, JSON.stringify({ Replace: { [file]: `${folder}.go` } }));
    pprof(folder, ...options, '-overlay', `${folder}.json`);
  };
}

const libraries = [
  'ajv',
  'diff',
  'fast-check',
  'graphql',
  'handlebars/dist/handlebars.js',
  'preact',
  'protobufjs',
  'uplot',
  'yaml',
];

/** Minified, with a hash of the content in its name. `change` is the first line of the changed program. */
function bundle(change: string): Build {
  return (folder, isChanged) => {
    const imports = libraries.map(
      (name, index) => `import * as l${index} from '${name}'; globalThis.l${index} = l${index};`,
    );
    mkdirSync(`${folder}.source`);
    const main = join(`${folder}.source`, 'main.js');
    writeFileSync(join(`${folder}.source`, 'first.js'), isChanged ? change : 'console.log("start");');
    writeFileSync(main, [`import './first.js';`, ...imports].join('\n'));
    const modules = join(packageRoot(), 'node_modules');
    execFileSync(
      join(modules, '.bin', 'esbuild'),
      [main, '--bundle', '--minify', '--entry-names=[name]-[hash]', `--outdir=${folder}`, '--log-level=error'],
      { env: { ...process.env, NODE_PATH: modules } },
    );
  };
}

export const builds: Readonly<Record<string, Build>> = {
  'Go program, four bytes overwritten': (folder, isChanged) => {
    pprof(folder);
    const bytes = readFileSync(join(folder, 'pprof'));
    if (isChanged) writeFileSync(join(folder, 'pprof'), bytes.fill('four', bytes.length >> 1, (bytes.length >> 1) + 4));
  },
  'Go program, rebuilt with one more statement': goProgram(),
  'the same without debug information': goProgram('-ldflags=-s -w'),
  'JavaScript bundle, rebuilt with one more statement': bundle('console.log("start"); document.title = "Shop";'),
  'JavaScript bundle, rebuilt with one more library': bundle(`import semver from 'semver'; console.log(semver);`),
};
