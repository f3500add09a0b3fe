// Uses the Docker or Podman of this machine: to build a Dockerfile, and to get an image of its store.

import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { isObject, tryParseJson } from '../../../base/json.ts';
import { masker } from '../../../vagga/dockerfile/build/mask.ts';
import type { BuildRequest } from '../../../vagga/dockerfile/request.ts';
import { type ImageOrigin, originOf } from './image-origin.ts';
import { type Unpacked, unpack, unpackedFormat } from './oci-unpack.ts';
import type { BuildContext } from './source.ts';

export type Engine = 'docker' | 'podman';

const lastLines = 30;
/** An engine that does not answer must not delay an image from a registry. */
const inspectMs = 5_000;
const removeMs = 30_000;

/** `docker` also stands for Podman, if only that is installed. */
function installed(wanted: Engine): Engine | null {
  const candidates: readonly Engine[] = wanted === 'docker' ? ['docker', 'podman'] : [wanted];
  return candidates.find((each) => spawnSync(each, ['--version']).error === undefined) ?? null;
}

export async function byDocker(
  context: BuildContext,
  wanted: Engine,
  { context: folder, text, ignore, target, args, secrets, platform, force, file }: Omit<BuildRequest, 'onEvent'>,
): Promise<Unpacked & { readonly id: string }> {
  const engine = installed(wanted);
  if (engine === null) throw new Error(`--builder ${wanted}: it is not installed`);
  if (engine === 'docker' && spawnSync(engine, ['buildx', 'version']).status !== 0)
    throw new Error('--builder docker needs the plugin buildx (Debian: apt-get install docker-buildx)');
  // The Dockerfile may be generated, and its rules exclude more than the project's.
  const scratch = mkdtempSync(join(tmpdir(), 'stellwerk-build-'));
  const [dockerfile, idFile] = [join(scratch, 'Dockerfile'), join(scratch, 'id')];
  // buildx before 0.36 reports the digest of the config, by which the containerd store finds no image.
  const tag = engine === 'docker' ? `stellwerk-build:${randomUUID()}` : null;
  try {
    writeFileSync(dockerfile, text);
    writeFileSync(`${dockerfile}.dockerignore`, ignore);
    const files = [...secrets].map(([id, value], index) => {
      writeFileSync(join(scratch, `secret-${index}`), value, { mode: 0o600 });
      return `--secret=id=${id},src=${join(scratch, `secret-${index}`)}`;
    });
    const words = [
      // Podman's own format drops HEALTHCHECK and SHELL.
      ...(engine === 'docker'
        ? ['buildx', 'build', '--load', '--progress=plain', '--provenance=false']
        : ['build', '--format=docker', `--ignorefile=${dockerfile}.dockerignore`]),
      ...[`--file=${dockerfile}`, `--iidfile=${idFile}`, ...files],
      ...(tag === null ? [] : [`--tag=${tag}`]),
      ...[...args].map(([name, value]) => `--build-arg=${name}=${value}`),
      ...(target === null ? [] : [`--target=${target}`]),
      ...(platform === null ? [] : [`--platform=${platform}`]),
      ...(force ? ['--no-cache'] : []),
      // Otherwise the engine keeps the base images that it has.
      ...(context.pull ? ['--pull'] : []),
      folder,
    ];
    await runEngine(context, engine, words, `${file}: ${engine} build`, masker([...secrets.values()]));
    const id = readFileSync(idFile, 'utf8').trim();
    return { id, ...(await savedImage(context, engine, id, [platform], tag ?? id)) };
  } finally {
    // The layers stay in the cache of the builder.
    if (tag !== null) spawnSync(engine, ['image', 'rm', '--no-prune', tag], { stdio: 'ignore', timeout: removeMs });
    rmSync(scratch, { recursive: true, force: true });
  }
}

export interface LocalImage {
  readonly engine: Engine;
  readonly id: string;
  /** Of an image with several variants, the containerd store names that of this machine, or none if it lacks that. */
  readonly architecture: string | undefined;
  readonly origin: ImageOrigin;
}

/** Null: no engine answers, or it has no such image. */
export function localImage(name: string): LocalImage | null {
  for (const engine of ['docker', 'podman'] as const) {
    const { stdout, status } = spawnSync(engine, ['image', 'inspect', '--', name], {
      encoding: 'utf8',
      timeout: inspectMs,
    });
    const all = status === 0 ? tryParseJson(stdout) : null;
    const found = Array.isArray(all) ? all[0] : null;
    if (!isObject(found) || typeof found.Id !== 'string') continue;
    const architecture = (typeof found.Architecture === 'string' && found.Architecture) || undefined;
    return { engine, id: found.Id, architecture, origin: originOf(name, found) };
  }
  return null;
}

/** `id` identifies the content, and the engine finds it by `name`. It takes the first of `platforms` that the image has. */
export function savedImage(
  context: BuildContext,
  engine: Engine,
  id: string,
  platforms: readonly (string | null)[],
  name: string = id,
): Promise<Unpacked> {
  const { cache, tell } = context;
  return cache.once(`saved ${unpackedFormat} ${id} ${platforms}`, tell, async (root) => {
    const archive = `${root}.tar`;
    try {
      tell(`${engine} save`);
      await runEngine(context, engine, ['save', `--output=${archive}`, name], `${engine} save`);
      const { withImage } = await import('../../../vagga/build/oci/unpack-image.ts');
      const places = {
        project: dirname(archive),
        externalVolumes: new Map(),
        environment: new Map(),
        cache: cache.downloads(),
      };
      let first: unknown;
      for (const platform of platforms) {
        let isFound = false;
        try {
          return await withImage(places, `./${basename(archive)}`, platform, tell, (opened, found) => {
            isFound = true;
            return unpack(opened, found, root, context);
          });
        } catch (error) {
          // An index also lists the variants that were not pulled, so the error may be that of a missing file.
          if (isFound) throw error;
          first ??= error;
        }
      }
      throw first;
    } finally {
      rmSync(archive, { force: true });
    }
  });
}

async function runEngine(
  { tell, output }: BuildContext,
  engine: Engine,
  words: readonly string[],
  title: string,
  mask = (line: string): string => line,
): Promise<void> {
  const child = spawn(engine, words, { stdio: ['ignore', 'pipe', 'pipe'] });
  const last: string[] = [];
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (text) => {
      const line = mask(text);
      output?.(line);
      if (last.push(line) > lastLines) last.shift();
      if (line.trim() !== '') tell(line.trim());
    });
  }
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`${title} has failed:${last.map((line) => `\n    ${line}`).join('')}`);
}
