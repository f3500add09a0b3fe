// The description of an app that a build uses, regardless of the file format that it comes from.

import { type ConfigProblem, formatProblem, sortProblems } from '../../../config/problem.ts';
import { camel } from '../../../config/record.ts';
import type { DatabaseFacts } from '../../model/release.ts';
import { ManifestError } from '../failure.ts';
import type { ManifestKeys, ProcessKeyName, ProcessKeys } from './keys.ts';

export const manifestFile = 'stellwerk.yaml';

/** Values of the project that reach the hosts only encrypted. A converter supplies them; stellwerk.yaml has none. */
export interface Sealed {
  /** `masked` has the names of variables in place of their values. */
  readonly environ: ReadonlyMap<string, { readonly value: string; readonly masked: string }>;
  /** Variables that the program asks for without a value. It gets the secrets with these names. */
  readonly unset: readonly string[];
  /** The content for paths of `secret-files`. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** For those that are bind mounts, the path on this machine. */
  readonly bound?: ReadonlyMap<string, string>;
  /** The text for masked words of `run`, `args` and `check`. */
  readonly words: ReadonlyMap<string, string>;
  /** The texts that stand for values which this machine lacks. */
  readonly kept?: ReadonlyMap<string, KeptValue>;
  /** The values of `environ` in which secrets stand in for such values. */
  readonly templates?: ReadonlySet<string>;
}

/** A sealed value of the serving release, or the reason why there is none. */
export type KeptValue = { readonly sealed: string } | { readonly refusal: string; readonly variable?: string };

/** A process, a job or `prepare`, as the manifest describes it. */
export interface Declared {
  readonly name: string;
  readonly keys: Partial<ProcessKeys>;
  readonly sealed?: Sealed;
  /** It comes from `databases`, and gets none of the variables and secrets of the app. */
  readonly database?: DatabaseFacts & { readonly version: string; readonly password: string };
  /** The path of one of its keys in the manifest. */
  pathOf(key: string): string;
}

export interface Manifest {
  readonly keys: ManifestKeys;
  /** `web` comes first and includes the keys at the top level. */
  readonly processes: readonly Declared[];
  readonly jobs: readonly (Declared & { readonly at: string })[];
  /** `stellwerk.yaml:12` */
  originOf(path: string): string;
  errorAt(path: string, message: string): ManifestError;
}

export function errorOf(problems: readonly ConfigProblem[]): ManifestError {
  return new ManifestError(sortProblems(problems).map(formatProblem).join('\n'));
}

export function has(keys: Declared['keys'], name: ProcessKeyName): boolean {
  return (keys[camel(name)] ?? null) !== null;
}

export function hasOwnImage({ keys }: Pick<Declared, 'keys'>): boolean {
  return has(keys, 'image') || has(keys, 'build');
}

/** The values of these keys only. */
export function only(keys: Declared['keys'], names: readonly ProcessKeyName[]): Declared['keys'] {
  return Object.fromEntries(names.map((name) => [camel(name), keys[camel(name)]]));
}

/** Whether a path such as `update.watch` belongs to one of the keys. */
export function isPathOf(path: string, names: readonly ProcessKeyName[]): boolean {
  return names.some((name) => path === name || path.startsWith(`${name}.`));
}

export function routesOf({ name, keys }: Declared): NonNullable<ProcessKeys['http']> {
  return keys.http ?? (name === 'web' && keys.port !== 'none' && !keys.once ? [{ path: '/' }] : []);
}

/** Removes the variables for which the user has given another value. */
export function withoutVariables(sealed: Sealed, given: ReadonlyMap<string, string> | null | undefined): Sealed {
  return { ...sealed, environ: new Map([...sealed.environ].filter(([name]) => !given?.has(name))) };
}
