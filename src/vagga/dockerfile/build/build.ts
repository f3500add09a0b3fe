// Builds a Dockerfile as an ordinary user, without a daemon.

import { mkdirSync, realpathSync } from 'node:fs';
import { cacheFolder } from '../../../base/cache-folder.ts';
import { errorText } from '../../../base/error-text.ts';
import { machinePlatform, platformName } from '../../../oci/platform.ts';
import { type CollectPolicy, collectPolicy } from '../../build/layers/collect.ts';
import { layerStore, openSession } from '../../build/layers/store.ts';
import { maximumIdMaps } from '../../run/own-id-maps.ts';
import { planDockerfile } from '../language/plan-dockerfile.ts';
import type { Plan, Root } from '../plan.ts';
import type { BuildRequest, BuiltImage, UsedBase } from '../request.ts';
import { BaseImages } from './base-images.ts';
import { hashOf } from './digests.ts';
import type { Surroundings } from './inputs.ts';
import { Layers, type Top } from './layers.ts';
import { performStep, StepError } from './step.ts';

/** All projects of a user share it, in development and for deployments. */
export function dockerfileCache(env: NodeJS.ProcessEnv): string {
  return cacheFolder(env, 'dockerfile');
}

/** Throws a DockerfileError for a mistake in the file, and for a step that fails. */
export function buildDockerfile(
  request: BuildRequest,
  policy: CollectPolicy = collectPolicy({ layersMaxAge: null, layersMaxSize: null }),
): Promise<BuiltImage & { readonly bases: readonly UsedBase[] }> {
  return withPlan(request, policy, async (plan, layers, bases) => {
    const top = await buildStages(plan, bases, layers, request);
    return {
      id: hashOf([top, plan.config]),
      config: plan.config,
      layers: await layers.listed(top),
      bases: bases.used(),
    };
  });
}

/** Plans a build, and keeps the cache open while `use` runs. */
export async function withPlan<T>(
  request: BuildRequest,
  policy: CollectPolicy,
  use: (plan: Plan, layers: Layers, bases: BaseImages) => Promise<T>,
): Promise<T> {
  const warn = (text: string): void => request.onEvent({ kind: 'warning', text });
  const maps = maximumIdMaps();
  if ('problem' in maps) throw new Error(maps.problem);
  for (const text of maps.warnings) warn(text);
  // Layers have set-id programs, which other users must not reach.
  mkdirSync(dockerfileCache(request.env), { recursive: true, mode: 0o700 });
  const cache = realpathSync(dockerfileCache(request.env));
  const layers = new Layers(await openSession(layerStore(cache)), maps.value, request.env);
  try {
    const bases = new BaseImages(cache, layers, request);
    const buildPlatform = platformName(machinePlatform());
    const plan = await planDockerfile({
      ...{ file: request.file, text: request.text, target: request.target, args: request.args },
      ...{ buildPlatform, targetPlatform: request.platform ?? buildPlatform },
      resolveImage: (name, platform) => bases.resolve(name, platform),
    });
    for (const text of plan.warnings) warn(text);
    return await use(plan, layers, bases);
  } finally {
    await layers.close(policy).catch((error) => warn(`The cache in ${cache} was not cleaned: ${errorText(error)}`));
  }
}

/** Each step starts as soon as the roots that it needs exist, so independent stages run in parallel. */
function buildStages({ stages }: Plan, bases: BaseImages, layers: Layers, request: BuildRequest): Promise<Top> {
  const roots = new Map<string | number, Promise<Top>>();
  const around: Surroundings = { request, layers, rootOf };
  function rootOf(root: Root): Promise<Top> {
    const key = root.kind === 'stage' ? root.index : root.id;
    const top = roots.get(key) ?? (root.kind === 'stage' ? buildStage(root.index) : unpackImage(root, bases, request));
    roots.set(key, top);
    return top;
  }
  function buildStage(index: number): Promise<Top> {
    const { name, base, steps } = stages[index]!;
    const prefix = stages.length > 1 ? `${name} ` : '';
    return steps.reduce<Promise<Top>>(
      (below, step, at) => performStep(step, `${prefix}${at + 1}/${steps.length}`, below, around),
      base === null ? Promise.resolve(null) : rootOf(base),
    );
  }
  return rootOf({ kind: 'stage', index: stages.length - 1 });
}

async function unpackImage(
  { name, platform }: Root & { kind: 'image' },
  bases: BaseImages,
  { onEvent, file }: BuildRequest,
): Promise<Top> {
  const [step, title] = [name, 'download and unpack'];
  let startMs: number | undefined;
  try {
    const top = await bases.rootOf(name, platform, (line) => {
      if (startMs === undefined) onEvent({ kind: 'start', step, title });
      startMs ??= performance.now();
      onEvent({ kind: 'output', step, line });
    });
    if (startMs !== undefined) onEvent({ kind: 'done', step, title, ms: performance.now() - startMs });
    return top;
  } catch (error) {
    throw new StepError(`${file}: ${errorText(error)}`, { cause: error });
  }
}
