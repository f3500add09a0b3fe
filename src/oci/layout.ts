import { parseJson } from '../base/json.ts';
import { type ImageSelector, isFor, OtherPlatform, type Platform, platformName } from './platform.ts';
import { ImageRefused } from './refusal.ts';
import { type Source, sha256 } from './source.ts';

/** One layer. Layers are listed lowest first. */
export interface Layer {
  readonly name: string;
  /** sha256 of the stored blob. Null if the archive does not record it (docker save). */
  readonly digest: string | null;
  /** Size of the stored blob according to the manifest. Null if the archive does not record it. */
  readonly size: number | null;
  /** sha256 of the plain tar (`rootfs.diff_ids`). */
  readonly diffId: string;
}

/** `config` of an image: what its container is to run (OCI image-spec, config.md). */
export interface ImageConfig {
  readonly Entrypoint?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly Env?: readonly string[] | null;
  readonly WorkingDir?: string;
  readonly User?: string;
  /** Read it with `stopSignalOf`. */
  readonly StopSignal?: unknown;
  /** Extensions of Docker, not validated. */
  readonly Healthcheck?: unknown;
  readonly Shell?: unknown;
  /** Only the keys count: `5432/tcp`, `/data`. */
  readonly ExposedPorts?: Fields | null;
  readonly Volumes?: Fields | null;
}

export interface Image {
  /** sha256 of the config: the image's id. */
  readonly id: string;
  /** sha256 of the index or manifest that the name resolves to. For docker save, the image id. */
  readonly digest: string;
  /** The platform in its config, or null if unspecified. */
  readonly platform: Platform | null;
  readonly config: ImageConfig;
  readonly layers: readonly Layer[];
}

type Fields = Readonly<Record<string, unknown>>;

const indexTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
];
const manifestTypes = [
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
];
/** Maximum nesting depth of indexes. */
const deepest = 4;

/**
 * Finds the wanted image and platform in an OCI layout (image-layout.md) or a docker-save archive. Throws ImageRefused.
 */
export async function findImage(source: Source, wanted: ImageSelector): Promise<Image> {
  if (source.has('index.json')) {
    const chosen = await choose(source, wanted);
    const digest = digestOf(chosen.digest);
    return fromManifest(source, digest, await manifestOf(source, chosen, wanted.platform, deepest));
  }
  if (source.has('manifest.json')) return fromDockerSave(source, wanted);
  throw new ImageRefused('neither index.json (an OCI layout) nor manifest.json (docker save) is in it');
}

/** Returns the sha256 of the wanted index or manifest in an OCI layout, for pinning in a lock. Throws ImageRefused. */
export async function findDigest(source: Source, wanted: ImageSelector): Promise<string> {
  return source.has('index.json')
    ? digestOf((await choose(source, wanted)).digest)
    : (await findImage(source, wanted)).id;
}

/** Selects the wanted entry of index.json. */
async function choose(source: Source, { platform, tag, digest }: ImageSelector): Promise<Fields> {
  if (digest !== null) return { digest: `sha256:${digest}` };
  const all = manifestsOf(await json(source, 'index.json'));
  const named = tag === null ? all : all.filter((each) => hasTag(each, tag));
  if (tag !== null && named.length === 0) {
    const tags = all.flatMap((each) => tagOf(each) ?? []);
    throw new ImageRefused(`no tag ${tag} in it${tags.length === 0 ? '' : `; there is ${tags.join(', ')}`}`);
  }
  return fitting(named, platform);
}

function fitting(all: readonly Fields[], platform: Platform): Fields {
  const fits = all.filter(
    (each) => (each.platform ?? null) === null || isFor(record(each.platform, 'platform'), platform),
  );
  // The first match wins (image-index.md). Different tags are different images, so the choice would be ambiguous.
  const [chosen] = fits;
  const name = platformName(platform);
  if (chosen === undefined) {
    // Attestations have the architecture "unknown".
    const others = new Set(
      all.map((each) => String(record(each.platform, 'platform').architecture)).filter((each) => each !== 'unknown'),
    );
    throw new OtherPlatform(
      `no manifest for ${name} in it${others.size === 0 ? '' : `, only for ${[...others].join(', ')}`}`,
    );
  }
  const tags = new Set(fits.flatMap((each) => tagOf(each) ?? []));
  if (tags.size > 1) {
    throw new ImageRefused(
      `${fits.length} images for ${name} in it; expected one: name one of the tags ${[...tags].join(', ')}`,
    );
  }
  return chosen;
}

/** Resolves a descriptor to its manifest, following indexes. */
async function manifestOf(source: Source, chosen: Fields, platform: Platform, depth: number): Promise<Fields> {
  const manifest = await json(source, blobName(chosen.digest), digestOf(chosen.digest));
  const nested =
    indexTypes.includes(String(chosen.mediaType ?? manifest.mediaType)) || manifest.manifests !== undefined;
  if (!nested) return manifest;
  if (depth === 0) throw new ImageRefused('its indexes are nested too deeply');
  return manifestOf(source, fitting(manifestsOf(manifest), platform), platform, depth - 1);
}

function manifestsOf(index: Fields): readonly Fields[] {
  const all = list(index.manifests, 'manifests').filter((each) => isImage(each) && !isAttestation(each));
  if (all.length === 0) throw new ImageRefused('its index names no manifest');
  return all;
}

/** Other media types in an index must be ignored (image-index.md). */
function isImage({ mediaType }: Fields): boolean {
  return mediaType === undefined || [...indexTypes, ...manifestTypes].includes(String(mediaType));
}

function tagOf({ annotations }: Fields): string | null {
  const name = record(annotations ?? {}, 'annotations')['org.opencontainers.image.ref.name'];
  return typeof name === 'string' ? name : null;
}

/** Some tools write the whole reference instead of only the tag. */
function hasTag(descriptor: Fields, tag: string): boolean {
  return tagOf(descriptor) === tag || tagOf(descriptor)?.endsWith(`:${tag}`) === true;
}

function isAttestation({ annotations }: Fields): boolean {
  return record(annotations ?? {}, 'annotations')['vnd.docker.reference.type'] !== undefined;
}

async function fromManifest(source: Source, named: string, manifest: Fields): Promise<Image> {
  const { digest } = record(manifest.config, 'config');
  const id = digestOf(digest);
  const layers = list(manifest.layers, 'layers').map((layer) => ({
    name: blobName(layer.digest),
    digest: digestOf(layer.digest),
    size: sizeIn(layer),
  }));
  return imageOf(id, named, await json(source, blobName(digest), id), layers);
}

async function fromDockerSave(source: Source, { digest }: ImageSelector): Promise<Image> {
  const all = parse(await source.read('manifest.json'), 'manifest.json');
  if (!Array.isArray(all) || all.length === 0) throw new ImageRefused('manifest.json: expected a list of images');
  if (all.length > 1) throw new ImageRefused(`${all.length} images in it; expected one: docker save IMAGE`);
  const { Config, Layers } = record(all[0], 'manifest.json');
  if (typeof Config !== 'string' || !Array.isArray(Layers))
    throw new ImageRefused('manifest.json: no Config or Layers');
  const id = sha256(await source.read(Config));
  if (digest !== null && digest !== id)
    throw new ImageRefused(`image sha256:${id} is in it; expected sha256:${digest}`);
  const layers = Layers.map((name) => ({ name: String(name), digest: null, size: null }));
  return imageOf(id, id, await json(source, Config), layers);
}

function imageOf(id: string, digest: string, config: Fields, layers: readonly Omit<Layer, 'diffId'>[]): Image {
  const { diff_ids: diffIds } = record(config.rootfs, 'rootfs');
  if (!Array.isArray(diffIds) || diffIds.length !== layers.length) {
    throw new ImageRefused(
      `${layers.length} layers, but the config names ${Array.isArray(diffIds) ? diffIds.length : 0}`,
    );
  }
  return {
    id,
    digest,
    platform: platformOf(config),
    config: imageConfig(record(config.config ?? {}, 'config')),
    layers: layers.map((layer, index) => ({ ...layer, diffId: digestOf(diffIds[index]) })),
  };
}

function platformOf({ architecture, variant }: Fields): Platform | null {
  if (typeof architecture !== 'string' || architecture === '') return null;
  return { architecture, variant: typeof variant === 'string' && variant !== '' ? variant : null };
}

function imageConfig(fields: Fields): ImageConfig {
  for (const key of ['Entrypoint', 'Cmd', 'Env']) {
    const value = fields[key] ?? [];
    if (!Array.isArray(value) || value.some((word) => typeof word !== 'string' || word.includes('\0'))) {
      throw new ImageRefused(`config.${key}: expected a list of texts`);
    }
  }
  for (const key of ['WorkingDir', 'User']) {
    if (fields[key] !== undefined && typeof fields[key] !== 'string')
      throw new ImageRefused(`config.${key}: expected a text`);
  }
  return fields as ImageConfig;
}

function sizeIn({ size }: Fields): number {
  if (typeof size !== 'number' || !Number.isSafeInteger(size) || size < 0) {
    throw new ImageRefused(`size ${JSON.stringify(size)}; expected bytes`);
  }
  return size;
}

export function digestOf(value: unknown): string {
  const hex = /^sha256:([0-9a-f]{64})$/.exec(String(value))?.[1];
  if (hex === undefined) throw new ImageRefused(`digest ${JSON.stringify(value)}; expected sha256 and 64 hex digits`);
  return hex;
}

export function blobName(digest: unknown): string {
  return `blobs/sha256/${digestOf(digest)}`;
}

async function json(source: Source, name: string, digest: string | null = null): Promise<Fields> {
  const bytes = await source.read(name);
  if (digest !== null && sha256(bytes) !== digest) throw new ImageRefused(`${name}: its content has another digest`);
  return record(parse(bytes, name), name);
}

function parse(bytes: Buffer, name: string): unknown {
  try {
    return parseJson(bytes.toString('utf8'));
  } catch {
    throw new ImageRefused(`${name}: no JSON`);
  }
}

function record(value: unknown, what: string): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new ImageRefused(`${what}: expected an object`);
  return value as Fields;
}

function list(value: unknown, what: string): readonly Fields[] {
  if (!Array.isArray(value)) throw new ImageRefused(`${what}: expected a list`);
  return value.map((each) => record(each, what));
}
