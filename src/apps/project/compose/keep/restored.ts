import type { Release, SourceEnv, VariableRecord } from '../../../model/release.ts';
import type { LoadedCompose } from '../load/model.ts';

/** What the cluster has of the app that is deployed. */
export interface Stored {
  readonly serving: Release | null;
  /** The names of its secrets. */
  readonly secrets: readonly string[];
  /** For a stage without a release, that of production. Its sealed values are valid only there. */
  readonly production?: Release | null;
}

/** A Compose project in which the cluster stands in for the variables that this machine lacks. */
export interface Restored extends Omit<Stored, 'production'> {
  /** The record of `production`. */
  readonly production?: SourceEnv;
  readonly loaded: LoadedCompose;
  /** That of the serving release. */
  readonly record: SourceEnv;
  /** The release has none, so `record` follows from its sealed values. */
  readonly isGuessed: boolean;
  /** The part of `record` that stands in for this machine. */
  readonly kept: SourceEnv;
  /** The variables for which the secret of the same name stands in. */
  readonly ofSecrets: readonly string[];
  /** The env file for which all secrets stand in. */
  readonly fileOfSecrets?: string;
}

export function nothingRestored(loaded: LoadedCompose): Restored {
  return { serving: null, secrets: [], loaded, record: {}, isGuessed: false, kept: {}, ofSecrets: [] };
}

/** The variables that the Compose files get if this machine has none of the project's env files. */
export function projectVariables({ files = [], from = [], shell = [] }: SourceEnv): readonly VariableRecord[] {
  return [...from.flatMap((name) => files.find(({ file }) => file === name)?.variables ?? []), ...shell];
}
