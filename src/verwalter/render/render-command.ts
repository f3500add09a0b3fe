/**
 * Destination, mode and owner of a rendered file. Null keeps the setting of the existing file; a new file gets 0644 and
 * the current user.
 */
export interface FileRights {
  readonly mode: number | null;
  /** Names or numbers. */
  readonly owner: string | null;
  readonly group: string | null;
}

/** A command with its line number. Its texts are not expanded yet. */
export type RenderCommand =
  /** Runs without a shell, and the first word is not expanded. A failed Check rolls back the role's writes. */
  | {
      readonly kind: 'Cmd' | 'RootCommand' | 'Check';
      readonly line: number;
      readonly argv: readonly [string, ...string[]];
    }
  /** `sh -exc SCRIPT`. */
  | { readonly kind: 'Sh'; readonly line: number; readonly script: string }
  | {
      readonly kind: 'Copy';
      readonly line: number;
      readonly src: string;
      readonly dest: string;
      readonly rights: FileRights;
    }
  /** `dest` has one `(*)`, which is replaced with the name of each part. */
  | {
      readonly kind: 'SplitText';
      readonly line: number;
      readonly section: RegExp;
      readonly validate: RegExp;
      readonly src: string;
      readonly dest: string;
      readonly rights: FileRights;
    }
  /** Removes matching files whose captured part is not a line in the file `keepList`. */
  | { readonly kind: 'CleanFiles'; readonly line: number; readonly pattern: string; readonly keepList: string }
  | { readonly kind: 'Lithos'; readonly line: number; readonly sandbox: string; readonly src: string }
  /** Records the current length of the log "ALIAS/path". Never fails. */
  | { readonly kind: 'PeekLog'; readonly line: number; readonly log: string }
  | {
      readonly kind: 'Signal';
      readonly line: number;
      readonly pidfile: string;
      readonly signal: NodeJS.Signals;
    }
  /** The inner commands fill the folder `{{ staging }}`; then the link `dest` points at it. */
  | {
      readonly kind: 'Atomic';
      readonly line: number;
      readonly dest: string;
      readonly commands: readonly RenderCommand[];
    }
  | {
      readonly kind: 'Condition';
      readonly line: number;
      readonly filesChanged: readonly string[];
      readonly dirsChanged: readonly string[];
      /** Paths of variables: "daemons.web.image". */
      readonly varsChanged: readonly string[];
      readonly commands: readonly RenderCommand[];
    };

/** Every text in which `{{ name }}` is expanded. */
export function textsOf(command: RenderCommand): readonly string[] {
  switch (command.kind) {
    case 'Cmd':
    case 'RootCommand':
    case 'Check':
      return command.argv.slice(1);
    case 'Sh':
      return [command.script];
    case 'Copy':
    case 'SplitText':
      return [command.src, command.dest];
    case 'CleanFiles':
      return [command.pattern, command.keepList];
    case 'Lithos':
      return [command.sandbox, command.src];
    case 'PeekLog':
      return [command.log];
    case 'Signal':
      return [command.pidfile];
    case 'Atomic':
      return [command.dest];
    case 'Condition':
      return [...command.filesChanged, ...command.dirsChanged];
    default:
      return command satisfies never;
  }
}

export function innerCommands(command: RenderCommand): readonly RenderCommand[] {
  return command.kind === 'Condition' || command.kind === 'Atomic' ? command.commands : [];
}

/** Placeholders that a command may use besides `files.NAME` and `machine.PATH`. A schedule cannot choose them. */
export const commandNames = ['role', 'node', 'config_dir'] as const;
/** Available only to commands inside `!Atomic`. */
export const stagingName = 'staging';
const placeholder = /\{\{\s*([^{}]*?)\s*\}\}/g;

/** Returns the first unknown placeholder in a text, or null. */
export function unknownName(text: string, known: ReadonlySet<string>): string | null {
  for (const [, name = ''] of text.matchAll(placeholder)) if (!known.has(name) && !isOfMachine(name)) return name;
  return null;
}

function isOfMachine(name: string): boolean {
  return name.startsWith('machine.');
}

/** The placeholders `machine.PATH` in these commands. */
export function machineNames(commands: readonly RenderCommand[]): readonly string[] {
  return commands.flatMap((command) => [
    ...textsOf(command)
      .flatMap((text) => [...text.matchAll(placeholder)].map(([, name = '']) => name))
      .filter(isOfMachine),
    ...machineNames(innerCommands(command)),
  ]);
}

/** Plain text substitution; names were checked when the file was read. */
export function expand(text: string, names: Readonly<Record<string, string>>): string {
  return text.replace(placeholder, (whole, name: string) => names[name] ?? whole);
}
