import type { Choose } from '../choose.ts';
import type { Tree } from '../image/tree.ts';
import type { processKeys } from '../manifest/keys.ts';
import type { Declared } from '../manifest/manifest.ts';
import type { Candidate, Settings } from '../settings.ts';
import type { BuildContext, Source } from '../sources/source.ts';
import type { OwnConfig } from './container-config.ts';

export interface ProgramInput extends BuildContext {
  readonly declared: Declared;
  readonly source: Source;
  /** Receives the container config and the mount points. */
  readonly tree: Tree;
  readonly settings: Settings;
}

/** The input together with the container config of the user. */
export interface ProgramDraft extends ProgramInput {
  readonly own: OwnConfig;
  readonly choose: Choose<typeof processKeys>;
  /** A value of the manifest with its origin. */
  given<T>(key: string, value: T | null | undefined): Candidate<T>;
}
