import type { JsonObject } from '../canonical.ts';
import type { RenderSandbox } from './sandbox.ts';
import type { TemplateTree } from './template-tree.ts';

export interface RoleJob {
  readonly role: string;
  readonly node: string;
  /** What templates see. */
  readonly variables: JsonObject;
  /** The schedule's own part of it: what conditions compare. */
  readonly merged: JsonObject;
  /** The same of the last successful render; null where there was none. */
  readonly previous: JsonObject | null;
  readonly tree: TemplateTree;
}

export interface RoleTools {
  readonly configDir: string;
  /** 0700, ours alone: rendered files hold whatever the variables hold. */
  readonly workDir: string;
  /** Remembers the last process config that each sandbox took. */
  readonly storageDir: string;
  /** Started with SANDBOX and FILE added: checks and puts in place a lithos process config. */
  readonly lithosSwitch: readonly [string, ...string[]];
  /** Programs are started as root through sudo(8), where we are not root. */
  readonly useSudo: boolean;
  readonly sandbox: RenderSandbox;
  readonly signal: AbortSignal;
  redact(text: string): string;
  log(line: string): void;
  /** A file was written: its bytes before (null: there were none) and now. */
  wrote(path: string, old: Buffer | null, bytes: Buffer): void;
  /** How long another program's log ("ALIAS/path") is now. */
  externalLog(name: string, size: number): void;
  /** The commands of a render file begin or have ended. */
  action(which: 'start' | 'finish', file: string): void;
}
