import { lstatSync, statSync } from 'node:fs';

/** Which properties of an input are checked. */
export type Look =
  /** The full state or the absence of the file, following symbolic links. */
  | 'file'
  /** The full state or the absence of the entry, without following a symbolic link. */
  | 'entry'
  /** The identity of the folder, but not its content. */
  | 'folder'
  /** Only its existence. */
  | 'exists';

export interface Input {
  readonly look: Look;
  /** Absolute. */
  readonly path: string;
  /** Whether it existed just before it was read. A removed file has no timestamp that would reveal the change. */
  readonly existed: boolean;
}

/** Checking more inputs takes as long as starting Node. */
const maxInputs = 20_000;

/**
 * The inputs on which the result of this process depends. The map is global, like a log: code records a file where it
 * reads it, so callers cannot forget to pass it on.
 */
const inputs = new Map<string, Input>();
const obstacles: string[] = [];

export function noteInput(look: Look, path: string, existed = isThere(look, path)): void {
  if (inputs.size < maxInputs) inputs.set(`${look} ${path}`, { look, path, existed });
  else if (inputs.size === maxInputs && !obstacles.includes(tooMany)) obstacles.push(tooMany);
}

const tooMany = `it depends on more than ${maxInputs} files`;

/** Records a reason why the next run cannot reuse the result of this one. */
export function noteObstacle(why: string): void {
  obstacles.push(why);
}

export function notedInputs(): { readonly inputs: readonly Input[]; readonly obstacles: readonly string[] } {
  return { inputs: [...inputs.values()], obstacles: [...obstacles] };
}

function isThere(look: Look, path: string): boolean {
  try {
    return (
      (look === 'entry' || look === 'folder' ? lstatSync : statSync)(path, { throwIfNoEntry: false }) !== undefined
    );
  } catch {
    return false; // the reader reports the error
  }
}
