import type { Command } from 'commander';
import type { Workplace } from '../build/workplace.ts';
import type { GlobalOptions } from '../command-line/global-options.ts';
import type { Project } from '../config/project.ts';

export interface BuiltInContext {
  readonly project: Project;
  /** The caller's folder, relative to the project's; empty at its root. */
  readonly workDir: string;
  readonly print: (text: string) => void;
  readonly place: Workplace;
  readonly options: GlobalOptions;
  /** The caller's folder. */
  readonly cwd: string;
  /** Sets the exit code. The default for a successful command is 0. */
  readonly end: (code: number) => void;
}

export interface BuiltIn {
  readonly summary: string;
  readonly command: (context: BuiltInContext) => Command;
}
