// What a Dockerfile asks for, with all variables substituted. `language/` writes it, and `build/` performs it.
import type { ImageConfig } from '../../oci/layout.ts';

export interface Plan {
  /** Only those that the target needs. A stage refers only to earlier ones, and the last one is the target. */
  readonly stages: readonly Stage[];
  /** Of the result, with all fields that BuildKit writes. */
  readonly config: ImageConfig;
  /** Complete sentences that begin with file and line. */
  readonly warnings: readonly string[];
}

export interface Stage {
  /** Its name after `AS`, or `stage-N`. */
  readonly name: string;
  /** Null: `scratch`. */
  readonly base: Root | null;
  /** Only instructions that change files. */
  readonly steps: readonly Step[];
}

/** A root file system. */
export type Root =
  | { readonly kind: 'stage'; readonly index: number }
  | { readonly kind: 'image'; readonly name: string; readonly platform: string; readonly id: string };

export type Origin = Root | { readonly kind: 'context' };

export interface Step {
  /** `Dockerfile:12` */
  readonly place: string;
  /** The instruction on one line, for progress and errors. It is not part of the cache key. */
  readonly title: string;
  readonly action: Run | Copy | MakeFolder;
}

export interface Run {
  readonly kind: 'run';
  /** With the shell, for the shell form. */
  readonly argv: readonly string[];
  /** A here-document with a `#!` line. It is an executable file at `path` while the step runs. */
  readonly script: { readonly path: string; readonly text: string } | null;
  /** `ENV` and `ARG` of the stage. The builder adds `HOME` and the proxies of the user. */
  readonly env: readonly (readonly [name: string, value: string])[];
  readonly workdir: string;
  /** `USER[:GROUP]`, or empty for root. */
  readonly user: string;
  readonly hasNetwork: boolean;
  readonly mounts: readonly RunMount[];
}

/** `target` is absolute. */
export type RunMount =
  | {
      readonly kind: 'bind';
      readonly target: string;
      readonly from: Origin;
      readonly source: string;
      /** Changes are discarded. */
      readonly isWritable: boolean;
    }
  | ({
      readonly kind: 'cache';
      readonly target: string;
      readonly id: string;
      readonly sharing: 'shared' | 'private' | 'locked';
      readonly isWritable: boolean;
      /** The first content. Null: an empty folder. */
      readonly from: Root | null;
      readonly source: string;
    } & Access)
  | ({
      readonly kind: 'secret';
      readonly id: string;
      /** Null: it is only a variable. */
      readonly target: string | null;
      readonly variable: string | null;
      readonly isRequired: boolean;
    } & Access)
  | { readonly kind: 'tmpfs'; readonly target: string; readonly sizeBytes: number | null };

export interface Access {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** `COPY` or `ADD`. */
export interface Copy {
  readonly kind: 'copy';
  readonly from: Origin;
  readonly sources: readonly CopySource[];
  /** Absolute. It ends with a slash if the instruction names a folder. */
  readonly destination: string;
  /** `USER[:GROUP]`. Null: root for the context, and the present owners for other origins. */
  readonly chown: string | null;
  /** Octal or symbolic, as for chmod(1). */
  readonly chmod: string | null;
  readonly excludes: readonly string[];
}

export type CopySource =
  /**
   * May have wildcards. With `--parents`, `/./` precedes the part of the path that is kept.
   * `unpacks`: an archive is replaced by its content.
   */
  | { readonly kind: 'path'; readonly pattern: string; readonly unpacks: boolean }
  | { readonly kind: 'text'; readonly name: string; readonly text: string }
  | { readonly kind: 'url'; readonly url: string; readonly sha256: string | null; readonly unpacks: boolean };

/** `WORKDIR`. New folders belong to `user`. */
export interface MakeFolder {
  readonly kind: 'folder';
  readonly path: string;
  readonly user: string;
}

export interface PlanRequest {
  /** The name of the Dockerfile in messages. */
  readonly file: string;
  readonly text: string;
  /** Null: the last stage. */
  readonly target: string | null;
  readonly args: ReadonlyMap<string, string>;
  /** Such as `linux/amd64`. */
  readonly buildPlatform: string;
  readonly targetPlatform: string;
  /** Called only for the images that the target needs, and for several at a time. */
  resolveImage(name: string, platform: string): Promise<{ readonly id: string; readonly config: ImageConfig }>;
}

/** A mistake in a Dockerfile, or something that is not supported. The message begins with file and line. */
export class DockerfileError extends Error {}
