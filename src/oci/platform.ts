import { ImageRefused } from './refusal.ts';

/** The platform of an image (OCI image-spec, image-index.md). The operating system is always linux. */
export interface Platform {
  /** A GOARCH name. */
  readonly architecture: string;
  /** For example `v7` for arm. Null matches any variant. */
  readonly variant: string | null;
}

/** Selects an image in a layout. */
export interface ImageSelector {
  readonly platform: Platform;
  readonly tag: string | null;
  /** Hex sha256 of an index or manifest. It takes precedence over the tag. */
  readonly digest: string | null;
}

const architectures: Readonly<Record<string, string>> = { x64: 'amd64', ia32: '386', mipsel: 'mipsle' };

export function machinePlatform(arch: string = process.arch): Platform {
  return {
    architecture: architectures[arch] ?? arch,
    variant: null,
  };
}

export function anyOf(platform: Platform): ImageSelector {
  return { platform, tag: null, digest: null };
}

/** Parses forms such as `linux/arm/v7`, `linux/amd64` and `amd64`. Returns null for invalid text. */
export function parsePlatform(text: string): Platform | null {
  const [, architecture, variant] = /^(?:linux\/)?([a-z0-9_]+)(?:\/(v\d+))?$/.exec(text) ?? [];
  return architecture === undefined || architecture === 'linux' ? null : { architecture, variant: variant ?? null };
}

export function platformName({ architecture, variant }: Platform): string {
  return `linux/${architecture}${variant === null ? '' : `/${variant}`}`;
}

/** arm64 implies v8, which many images omit. */
function variantOf(architecture: string, variant: unknown): unknown {
  return architecture === 'arm64' ? (variant ?? 'v8') : variant;
}

/** Whether a descriptor's `platform` is this one. */
export function isFor(of: Readonly<Record<string, unknown>>, { architecture, variant }: Platform): boolean {
  return (
    of.os === 'linux' &&
    of.architecture === architecture &&
    (variant === null || variantOf(architecture, of.variant || null) === variant)
  );
}

/** An image has no variant for the wanted platform. */
export class OtherPlatform extends ImageRefused {}
