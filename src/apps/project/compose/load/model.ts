// The model has the form that `docker compose config --format json` prints, except that `$$` is already `$`.

import type { ConfigProblem } from '../../../../config/problem.ts';
import type { StandIns, VariableTrace } from './variable-trace.ts';

/** Keys without a type here, such as `x-*`, are kept. */
interface Open {
  readonly [key: string]: unknown;
}

type Texts = Readonly<Record<string, string>>;
/** Null is a name without a value, which no variable supplied. */
type Variables = Readonly<Record<string, string | null>>;
/** In Go's notation, such as `1m30s`. See `durationMs` in units.ts. */
export type ComposeDuration = string;
/** A decimal number of bytes. See `byteSize` in units.ts. */
export type ComposeBytes = string;
/** Octal digits, such as `0440`. */
export type ComposeFileMode = string;

export interface ComposeModel extends Open {
  readonly name: string;
  readonly services: Readonly<Record<string, ComposeService>>;
  /** Networks, volumes, secrets and configs that no active service uses are left out. */
  readonly networks?: Readonly<Record<string, ComposeResource>>;
  readonly volumes?: Readonly<Record<string, ComposeResource>>;
  readonly secrets?: Readonly<Record<string, ComposeFileObject>>;
  readonly configs?: Readonly<Record<string, ComposeFileObject>>;
}

export interface ComposeResource extends Open {
  /** Defaults to `PROJECT_KEY`, or to the key if the resource is external. */
  readonly name: string;
  readonly external?: true;
  readonly driver?: string;
  readonly driver_opts?: Texts;
  readonly labels?: Texts;
}

export interface ComposeFileObject extends ComposeResource {
  /** Absolute. */
  readonly file?: string;
  readonly environment?: string;
  /** With `environment`, the value of that variable. Absent if the variable is not set. */
  readonly content?: string;
}

/** Compose omits most keys whose value is false, zero or empty. */
export interface ComposeService extends Open {
  readonly image?: string;
  readonly build?: ComposeBuild;
  /** Null uses the value of the image; an empty list clears it. */
  readonly command: readonly string[] | null;
  readonly entrypoint: readonly string[] | null;
  /** Includes the variables of `env_file`. */
  readonly environment?: Variables;
  /** Includes the labels of `label_file`. */
  readonly labels?: Texts;
  readonly ports?: readonly ComposePort[];
  readonly expose?: readonly string[];
  readonly volumes?: readonly ComposeMount[];
  readonly volumes_from?: readonly string[];
  readonly tmpfs?: readonly string[];
  readonly secrets?: readonly ComposeFileReference[];
  readonly configs?: readonly ComposeFileReference[];
  /** Includes the services that `links`, `volumes_from` and `service:NAME` refer to. */
  readonly depends_on?: Readonly<Record<string, ComposeDependency>>;
  readonly links?: readonly string[];
  readonly networks?: Readonly<Record<string, ComposeServiceNetwork | null>>;
  readonly network_mode?: string;
  /** Entries have the form `NAME=ADDRESS`. */
  readonly extra_hosts?: readonly string[];
  readonly healthcheck?: ComposeHealthcheck;
  readonly deploy?: ComposeDeploy;
  readonly profiles?: readonly string[];
  readonly container_name?: string;
  readonly hostname?: string;
  readonly domainname?: string;
  readonly platform?: string;
  readonly pull_policy?: string;
  readonly restart?: string;
  readonly scale?: number;
  readonly user?: string;
  readonly group_add?: readonly string[];
  readonly working_dir?: string;
  readonly stop_signal?: string;
  readonly stop_grace_period?: ComposeDuration;
  readonly init?: boolean;
  readonly read_only?: true;
  readonly privileged?: true;
  readonly tty?: true;
  readonly stdin_open?: true;
  readonly cap_add?: readonly string[];
  readonly cap_drop?: readonly string[];
  readonly security_opt?: readonly string[];
  readonly devices?: readonly ComposeDevice[];
  readonly dns?: readonly string[];
  readonly sysctls?: Texts;
  readonly ulimits?: Readonly<Record<string, number | { readonly soft?: number; readonly hard?: number }>>;
  readonly pid?: string;
  readonly ipc?: string;
  readonly cpus?: number;
  readonly cpu_shares?: number;
  readonly pids_limit?: number;
  readonly mem_limit?: ComposeBytes;
  readonly mem_reservation?: ComposeBytes;
  readonly memswap_limit?: ComposeBytes;
  readonly shm_size?: ComposeBytes;
}

export interface ComposeBuild extends Open {
  /** An absolute path or a URL. */
  readonly context: string;
  /** As written: relative to the context. Defaults to `Dockerfile` without `dockerfile_inline`. */
  readonly dockerfile?: string;
  readonly dockerfile_inline?: string;
  readonly args?: Variables;
  readonly target?: string;
  readonly additional_contexts?: Texts;
  readonly platforms?: readonly string[];
  readonly secrets?: readonly ComposeFileReference[];
}

export interface ComposePort extends Open {
  readonly target: number;
  /** A number, or a range such as `8000-8010`. */
  readonly published?: string;
  readonly host_ip?: string;
  readonly protocol: string;
  readonly mode: string;
  readonly name?: string;
  readonly app_protocol?: string;
}

export interface ComposeMount extends Open {
  /** `bind`, `volume`, `tmpfs`, `image`, `npipe` or `cluster`. */
  readonly type: string;
  /** An absolute path for `bind`. Absent for an anonymous volume. */
  readonly source?: string;
  readonly target: string;
  readonly read_only?: true;
  readonly bind?: Open & { readonly create_host_path?: boolean; readonly propagation?: string };
  readonly volume?: Open & { readonly nocopy?: true; readonly subpath?: string };
  /** The text of the bound file, in a template of Coolify. */
  readonly content?: string;
  readonly tmpfs?: Open & { readonly size?: ComposeBytes; readonly mode?: number };
}

export interface ComposeFileReference extends Open {
  readonly source: string;
  readonly target?: string;
  readonly uid?: string;
  readonly gid?: string;
  readonly mode?: ComposeFileMode;
}

export interface ComposeDependency extends Open {
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully';
  readonly required: boolean;
  readonly restart?: true;
}

export interface ComposeServiceNetwork extends Open {
  readonly aliases?: readonly string[];
  readonly ipv4_address?: string;
  readonly ipv6_address?: string;
}

export interface ComposeDevice extends Open {
  readonly source: string;
  readonly target?: string;
  readonly permissions?: string;
}

export interface ComposeHealthcheck extends Open {
  /** Starts with `CMD`, `CMD-SHELL` or `NONE`. */
  readonly test?: readonly string[];
  readonly interval?: ComposeDuration;
  readonly timeout?: ComposeDuration;
  readonly start_period?: ComposeDuration;
  readonly start_interval?: ComposeDuration;
  readonly retries?: number;
  readonly disable?: true;
}

export interface ComposeResourceAmounts extends Open {
  readonly cpus?: number;
  readonly memory?: ComposeBytes;
  readonly pids?: number;
  readonly devices?: readonly Open[];
}

export interface ComposeDeploy extends Open {
  readonly mode?: string;
  readonly replicas?: number;
  readonly labels?: Texts;
  /** Present even if empty, as is `placement`. */
  readonly resources: Open & {
    readonly limits?: ComposeResourceAmounts;
    readonly reservations?: ComposeResourceAmounts;
  };
  readonly placement: Open & { readonly constraints?: readonly string[]; readonly max_replicas_per_node?: number };
  readonly restart_policy?: Open & { readonly condition?: string; readonly max_attempts?: number };
  readonly update_config?: Open & { readonly order?: string; readonly parallelism?: number };
}

export type ComposePath = readonly (string | number)[];

export interface ComposePlace {
  /** Relative to the folder of the request. */
  readonly file: string;
  readonly line: number;
  readonly column: number;
}

export type ComposeProblemKind = 'required-variable' | 'unset-variable' | 'missing-file' | 'unknown-key' | 'invalid';

export interface ComposeProblem extends ConfigProblem {
  readonly kind: ComposeProblemKind;
}

export interface ComposeRequest {
  /** Relative paths in the other fields start here. */
  readonly folder: string;
  /** If empty, COMPOSE_FILE or the usual names apply. */
  readonly files: readonly string[];
  /** If empty, COMPOSE_ENV_FILES or `.env` applies. */
  readonly envFiles: readonly string[];
  /** If empty, COMPOSE_PROFILES applies. */
  readonly profiles: readonly string[];
  /** Services to remove, together with the dependencies on them. */
  readonly without: readonly string[];
  /** Also accepts the templates of Coolify, which declare no volumes and have a few keys of their own. */
  readonly isLenient?: boolean;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly standIns?: StandIns;
  /** Receives the files by their paths. A later request with it reads none again, because one may be a pipe. */
  readonly contents?: Map<string, Buffer>;
}

export interface LoadedCompose {
  /** The project directory, absolute. */
  readonly folder: string;
  /** The selected Compose files, relative to the folder of the request. */
  readonly files: readonly string[];
  /** If there are problems, the valid part of the project. */
  readonly model: ComposeModel;
  /** The name comes from `name` or COMPOSE_PROJECT_NAME, not from the folder. */
  readonly hasName: boolean;
  /** The services that no active profile includes. */
  readonly inactive: readonly { readonly name: string; readonly profiles: readonly string[] }[];
  readonly problems: readonly ComposeProblem[];
  readonly warnings: readonly ComposeProblem[];
  /** The names that interpolation used, sorted. */
  readonly variables: readonly string[];
  readonly trace: VariableTrace;
  /** Returns where the value at a path of the model was written, or else its nearest ancestor. */
  placeOf(path: ComposePath): ComposePlace;
  /** Whether the source of a bind mount was written as a relative path. */
  isRelativeAt(path: ComposePath): boolean;
  /**
   * Returns the string at a path of the model with `${NAME}` in place of each part that comes from an env file or the
   * environment. Returns null if it has no such part.
   */
  maskedAt(path: ComposePath): string | null;
}
