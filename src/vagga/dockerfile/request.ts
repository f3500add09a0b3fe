// The input and the result of the build of a Dockerfile.
import type { ImageConfig } from '../../oci/layout.ts';

export interface BuildRequest {
  /** An absolute path. */
  readonly context: string;
  /** Its name in messages, its text, and the text of the `.dockerignore` that applies to it. */
  readonly file: string;
  readonly text: string;
  readonly ignore: string;
  readonly target: string | null;
  readonly args: ReadonlyMap<string, string>;
  /** By id. */
  readonly secrets: ReadonlyMap<string, Uint8Array>;
  /** Such as `linux/arm64`. Null: that of this machine. */
  readonly platform: string | null;
  /** Runs all steps, also those that are cached. */
  readonly force: boolean;
  /** A tag keeps the meaning that it had in the last build, so its registry is not asked. */
  readonly keepsTags?: boolean;
  /** Has the place of the cache, and the proxies. */
  readonly env: NodeJS.ProcessEnv;
  onEvent(event: BuildEvent): void;
  /** Takes the paths of the context that a step reads. Each character of a path is one byte. */
  onRead?(paths: readonly string[]): void;
}

/** `step` is unique within a build, such as `build 2/5`. Steps of independent stages overlap. */
export type BuildEvent =
  | { readonly kind: 'start' | 'cached'; readonly step: string; readonly title: string }
  | { readonly kind: 'output'; readonly step: string; readonly line: string }
  | { readonly kind: 'done'; readonly step: string; readonly title: string; readonly ms: number }
  | { readonly kind: 'warning'; readonly text: string };

export interface BuiltImage {
  /** Changes whenever the files or the config do. */
  readonly id: string;
  readonly config: ImageConfig;
  /** Folders of the cache, the uppermost first. Each has the upper folder of an overlay in `fs`. */
  readonly layers: readonly string[];
}

/** An image that a build has started or copied from. `id` is the sha256 of its config. */
export interface UsedBase {
  readonly name: string;
  readonly platform: string;
  readonly id: string;
}

/** What `listImage` returns for each name in the image. As in sync, each character of a path is one byte. */
export type ImageEntry = {
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
  readonly mtime: number;
} & (
  | { readonly kind: 'folder' }
  | { readonly kind: 'link'; readonly target: string }
  | {
      readonly kind: 'file';
      readonly size: number;
      /** Of its chunks, as in an index of sync. */
      readonly digests: readonly string[];
      /** A file with the content that the user can read, also as bytes. */
      readonly content: string;
      /** Present if the file has several names. */
      readonly inode?: number;
    }
);
