// Writes a project into a temporary folder, and builds it.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, vi } from 'vitest';
import { settingsLines } from '../../../src/apps/deployment/plan-text.ts';
import type { Program } from '../../../src/apps/model/release.ts';
import { buildProject } from '../../../src/apps/project/build.ts';
import { BuildCache } from '../../../src/apps/project/cache.ts';
import { projectAt } from '../../../src/apps/project/locate.ts';
import { Settings } from '../../../src/apps/project/settings.ts';
import type { BuildContext } from '../../../src/apps/project/sources/source.ts';
import { type ContainerConfig, readContainer } from '../../../src/lithos/config/container.ts';
import { readIndex } from '../../../src/sync/image/index-text.ts';
import { layoutOf } from '../../../src/sync/image/layout.ts';

export let top = '';
export let folder = '';

/** Gives each test of the file an empty project folder. */
export function useProjectFolder(): void {
  beforeEach(() => {
    top = mkdtempSync(join(tmpdir(), 'project-'));
    folder = join(top, 'My_Shop');
    mkdirSync(folder);
    vi.stubEnv('XDG_CACHE_HOME', top);
  });
  afterEach(() => {
    vi.unstubAllEnvs();
    rmSync(top, { recursive: true });
  });
}

export function write(files: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text, { mode: path.startsWith('bin/') ? 0o755 : 0o644 });
  }
}

/** Reads the result as a node would get it. */
export async function build(
  manifest = '',
  hostArchitectures: readonly (string | null)[] = [],
  more: Partial<BuildContext> = {},
  builder = buildProject,
) {
  write({ 'stellwerk.yaml': manifest });
  const [warnings, settings, cache] = [[] as string[], new Settings(), new BuildCache({ XDG_CACHE_HOME: top })];
  const context = {
    project: projectAt(folder),
    cache,
    hostArchitectures,
    tell() {},
    seal: (text: string) => `sealed:${Buffer.from(text).toString('hex')}`,
    warn: (text: string) => warnings.push(text),
    ...more,
  };
  const { content, images } = await builder(context, settings);
  const open = (image?: string) => {
    const { scan } = images.find(({ id }) => id === image)!;
    return { scan, ...layoutOf(readIndex(scan.index())) };
  };
  const configOf = (program?: Program): ContainerConfig => {
    const { scan, pieces } = open(program?.image);
    const chunks = pieces.flat().filter(({ places }) => places.some(({ file }) => file.path === program?.config));
    const loaded = readContainer('', scan.read!(chunks));
    if (loaded.kind === 'refused') throw new Error(JSON.stringify(loaded.problems));
    return loaded.value;
  };
  const { files } = open(content.image);
  const work = files.flatMap(({ path }) => /^\/work\/(.*)/.exec(Buffer.from(path, 'latin1').toString())?.[1] ?? []);
  return { content, open, warnings, configOf, files, work, settings: settings.all, plan: settingsLines(settings.all) };
}

export const lithosImage = {
  'bin/server': 'x',
  'bin/sh': 'x',
  'bin/sleep': 'x',
  'config/web.yaml': 'executable: /bin/server',
};
