import type { Containers, Workplace } from '../build/workplace.ts';
import type { GlobalOptions } from '../command-line/global-options.ts';

export interface Performance {
  readonly place: Workplace;
  readonly containers: Containers;
  readonly options: GlobalOptions;
  /** The caller's folder. */
  readonly cwd: string;
  readonly print: (text: string) => void;
  /** Names of commands that have run: each runs once. */
  readonly done: Set<string>;
  /** A folder to mount at /work instead of the project. Commands then have no input, and print only to stderr. */
  readonly copy?: string;
}

export type Perform = (performance: Performance, word: string, args: readonly string[]) => Promise<number>;
