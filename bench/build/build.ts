// Builds one Dockerfile with vagga and with Docker.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { packageRoot } from '../../src/native/load.ts';
import { tarOf, writeArchive } from '../../test/apps/project/oci-archive.ts';
import { freePort } from '../../test/support/free-port.ts';
import { until } from '../../test/support/until.ts';
import { itself, Peers } from '../peers.ts';
import { must, need } from '../programs.ts';
import { type BenchRow, median } from '../row.ts';

const rounds = 10;
const [dependencyFiles, sourceFiles] = [2_000, 500];

/** Installs dependencies, builds the sources, and copies both into a second stage. */
const dockerfileOn = (base: string): string => `FROM ${base} AS build
WORKDIR /app
COPY dependencies.txt .
RUN mkdir modules && for name in $(cat dependencies.txt); do echo $name > modules/$name.js; done
COPY src src
RUN cat src/* > bundle.js

FROM ${base}
WORKDIR /app
COPY --from=build /app/modules modules
COPY --from=build /app/bundle.js .
CMD ["cat", "bundle.js"]
`;

export async function measure(): Promise<readonly BenchRow[]> {
  const dir = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  const base = basename(dir).toLowerCase();
  const port = await freePort();
  const registry = await startRegistry(dir, port);
  const peers = new Peers();
  try {
    const [project, archive] = [writeProject(dir, base), await writeBase(dir)];
    const target = `docker://127.0.0.1:${port}/library/${base}:latest`;
    must(spawnSync('skopeo', ['copy', '--dest-tls-verify=false', `docker-archive:${archive}`, target]), 'skopeo');
    await peers.attempt('first build', () =>
      must(spawnSync('docker', ['import', join(dir, 'root.tar'), base]), 'docker'),
    );
    const env = {
      ...process.env,
      XDG_CACHE_HOME: join(dir, 'cache'),
      STELLWERK_REGISTRY_MIRRORS: `http://127.0.0.1:${port}`,
    };
    const timed = (program: string, words: readonly string[]): number => {
      const begin = performance.now();
      must(spawnSync(program, words, { cwd: project, env, encoding: 'utf8' }), program);
      return performance.now() - begin;
    };
    const ours = (...words: readonly string[]): number =>
      timed(process.execPath, [join(packageRoot(), 'build/tools/bench-build.js'), ...words]);
    ours('--write-cache');
    ours();
    const cases = [
      { figure: 'first build', words: ['--no-cache'], maxRatio: 1, own: [] as number[] },
      { figure: 'one changed source file', words: [], maxRatio: 0.7, own: [] as number[] },
      { figure: 'nothing changed', words: [], maxRatio: 1, own: [] as number[] },
      { figure: 'one changed source file, pinned base', words: [], maxRatio: 0.7, own: [] as number[] },
      { figure: 'nothing changed, pinned base', words: [], maxRatio: 1, own: [] as number[] },
    ];
    for (let round = 0; round < rounds; round++) {
      for (const { figure, words, own } of cases) {
        if (figure.includes('source file')) writeFileSync(join(project, 'src/0.js'), `${dir} ${round} ${figure}`);
        // Docker has the base image and asks no registry. Our builder asks unless the image is pinned.
        own.push(ours(...words, ...(figure.includes('pinned') ? ['--pinned'] : [])));
        await peers.measure(figure, () => timed('docker', ['build', '--quiet', `--tag=${base}-result`, ...words, '.']));
      }
    }
    return cases.map(({ figure, own, maxRatio }) =>
      peers.row(
        { bench: 'build', figure, value: median(own), unit: 'ms' },
        figure,
        itself,
        { maxRatio },
        'docker build',
      ),
    );
  } finally {
    registry.kill();
    spawnSync('docker', ['rmi', `${base}-result`, base]);
    rmSync(dir, { recursive: true, force: true });
  }
}

async function startRegistry(dir: string, port: number): Promise<ChildProcess> {
  const config = { version: 0.1, storage: { inmemory: {} }, http: { addr: `127.0.0.1:${port}` } };
  writeFileSync(join(dir, 'registry.yaml'), JSON.stringify(config));
  const child = spawn(need('docker-registry'), ['serve', join(dir, 'registry.yaml')], { stdio: 'ignore' });
  await until(() => fetch(`http://127.0.0.1:${port}/v2/`).catch(() => null), { what: 'the registry answers' });
  return child;
}

function writeProject(dir: string, base: string): string {
  const project = join(dir, 'project');
  mkdirSync(join(project, 'src'), { recursive: true });
  writeFileSync(join(project, 'Dockerfile'), dockerfileOn(base));
  writeFileSync(
    join(project, 'dependencies.txt'),
    Array.from({ length: dependencyFiles }, (_, index) => index).join('\n'),
  );
  for (let index = 0; index < sourceFiles; index++)
    writeFileSync(join(project, `src/${index}.js`), `${index}\n`.repeat(1_000));
  return project;
}

/** Writes root.tar for `docker import`, and returns the same files as an image. */
async function writeBase(dir: string): Promise<string> {
  const entries = [
    { name: 'bin/busybox', mode: 0o755, content: readFileSync(need('busybox')) },
    ...['sh', 'cat', 'mkdir'].map((name) => ({ name: `bin/${name}`, type: 'symlink', linkname: 'busybox' }) as const),
  ];
  writeFileSync(join(dir, 'root.tar'), await tarOf(entries));
  await writeArchive(join(dir, 'image.tar'), {}, entries);
  return join(dir, 'image.tar');
}
