import type { JsonObject } from '../../base/json.ts';
import type { CommandResult } from './process.ts';
import type { RenderSandbox } from './sandbox.ts';
import type { TemplateTree } from './template-tree.ts';

export interface RoleJob {
  readonly role: string;
  readonly node: string;
  /** The variables that templates see. */
  readonly variables: JsonObject;
  /** The variables that come from the schedule. Conditions compare these. */
  readonly merged: JsonObject;
  /** `merged` of the last successful render, or null. */
  readonly previous: JsonObject | null;
  readonly tree: TemplateTree;
}

/**
 * Does the work of `lithosSwitch` in this process. Null: not for this sandbox. `isRepeated`: the last switch that has
 * completed had the same file, so nothing needs to be done if that is still installed.
 */
export type DirectSwitch = (sandbox: string, file: string, isRepeated: boolean) => Promise<CommandResult | null>;

export interface RoleTools {
  readonly configDir: string;
  /** Mode 0700, because rendered files may contain secrets. */
  readonly workDir: string;
  /** Stores the last process config that each sandbox accepted. */
  readonly storageDir: string;
  /** Command that validates and installs a lithos process config. SANDBOX and FILE are appended. */
  readonly lithosSwitch: readonly [string, ...string[]];
  readonly directSwitch?: DirectSwitch | undefined;
  /** Start programs as root through sudo(8), unless we are already root. */
  readonly useSudo: boolean;
  readonly sandbox: RenderSandbox;
  readonly signal: AbortSignal;
  redact(text: string): string;
  log(line: string): void;
  /** Reports a written file. `old` is null for a new file. */
  wrote(path: string, old: Buffer | null, bytes: Buffer): void;
  /** Records the current length of another program's log ("ALIAS/path"). */
  externalLog(name: string, size: number): void;
  /** Marks the start or end of a render file's commands. */
  action(which: 'start' | 'finish', file: string): void;
}
