// What damaged and repaired images mean for the instances of a host.
import type { ContainerStatus } from '../../lithos/tree/status.ts';
import type { ImageView, SyncView } from '../../sync/api.ts';
import type { InstanceFacts } from '../model/host-facts.ts';
import { imagePath } from '../model/missing-images.ts';
import { programIn } from '../model/programs.ts';
import { type AppState, type AppsState, appsOf, type InstanceState, specOf } from '../model/state.ts';
import type { LocalInstance } from './containers.ts';

type Table<T> = Readonly<Record<string, T>>;

export function appImages({ shares }: SyncView): readonly ImageView[] {
  return shares.find(({ name }) => name === 'apps')?.images ?? [];
}

/** The images that are damaged, or were. */
export function affectedImages(sync: SyncView): readonly Pick<ImageView, 'path' | 'since' | 'damage'>[] {
  return appImages(sync).flatMap(({ path, since, damage, isRepaired }) =>
    damage !== undefined || isRepaired ? [{ path, since, ...(damage !== undefined && { damage }) }] : [],
  );
}

function imageOf(app: AppState, { release, process, of = process }: InstanceState): string {
  return imagePath(app.name, programIn(specOf(app, release), of)?.image ?? '');
}

/** Those of the instances of a host, and those with the static files that serve. */
export function imagesInUse(state: AppsState, hostname: string): readonly string[] {
  return appsOf(state).flatMap((app) => {
    const spec = specOf(app, app.release);
    const own = Object.values(app.instances).flatMap((each) => (each.host === hostname ? imageOf(app, each) : []));
    return spec && Object.keys(spec.static).length > 0 ? [...own, imagePath(app.name, spec.image)] : own;
  });
}

/** Marks the instances that a damaged image keeps from starting, and those that still run on one after its repair. */
export function withDamage(
  facts: Table<InstanceFacts>,
  locals: readonly LocalInstance[],
  containers: readonly Pick<ContainerStatus, 'name' | 'phase' | 'startedAtMs'>[],
  images: ReturnType<typeof affectedImages>,
  nowMs: number,
): Table<InstanceFacts> {
  const marked = (images.length === 0 ? [] : locals).flatMap(({ app, name, instance, container }) => {
    const [key, path] = [`${app.name}/${name}`, imageOf(app, instance)];
    const image = images.find((each) => each.path === path);
    if (image === undefined || facts[key] === undefined || instance.kind) return [];
    const found = containers.find((each) => each.name === container);
    // After the clock was set back, each successor would seem to be older than the repair too.
    const isOlder = found?.phase === 'running' && (found.startedAtMs ?? nowMs) < image.since && image.since <= nowMs;
    const isAffected = image.damage === undefined ? isOlder : found === undefined;
    return isAffected ? [[key, { ...facts[key], damaged_image: true }] as const] : [];
  });
  return marked.length === 0 ? facts : { ...facts, ...Object.fromEntries(marked) };
}
