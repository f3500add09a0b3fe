import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readRegularFile } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { noteInput } from '../base/noted-inputs.ts';
import type { Container } from '../config/container.ts';
import { readVaggaFile } from '../config/file.ts';
import type { SubConfig } from './options.ts';

/** Loads the containers of a file with its includes, but without mixins; null if the file does not exist. */
export function loadSubConfig(folder: string, path: string): SubConfig | null {
  const read = (file: string): Uint8Array | string => {
    noteInput('file', join(folder, file));
    return readRegularFile(join(folder, file));
  };
  if (!existsSync(join(folder, path))) {
    noteInput('file', join(folder, path));
    return null;
  }
  // Ignore the file's minimum version. Only the steps of the selected container need to be supported.
  const loaded = readVaggaFile(path, read, () => true);
  if (loaded.kind === 'too-old') return null;
  if (loaded.kind === 'refused') return { kind: 'refused', reason: loaded.problems.map(formatProblem).join('\n') };
  const containers = new Map<string, Container>();
  const mistakes = new Map<string, string>();
  for (const [name, entry] of loaded.value.containers) {
    if (entry.kind === 'sound') containers.set(name, entry.value);
    else mistakes.set(name, entry.problems.map(formatProblem).join('\n'));
  }
  return { kind: 'containers', containers, mistakes };
}
