import { loadProgram } from '../../native/program.ts';
import bundles from './bundles.json' with { type: 'json' };

type Commands = typeof import('./run-command.ts');

/** Loads the file that has all the code of a frequent command. Null: the command is in the shared chunks. */
export function bundleOf(name: string): Commands | null {
  const [bundle] = Object.entries(bundles).find(([, { commands }]) => commands.includes(name)) ?? [];
  return bundle === undefined ? null : loadProgram<Commands>(`command-${bundle}`);
}
