import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { join } from 'node:path';

/** The lines for terminal.py. */
export type TerminalScript = readonly (readonly string[])[];

/** Runs the script in an interactive bash with its own terminal. `setUser` is the command that starts bash. */
export function playInShell(
  setUser: readonly string[],
  script: TerminalScript,
  home: string,
): SpawnSyncReturns<string> {
  const shell = [...setUser, 'bash', '--norc', '-i'];
  return spawnSync('python3', [join(import.meta.dirname, 'terminal.py'), ...shell], {
    input: JSON.stringify(script),
    encoding: 'utf8',
    env: { PATH: process.env.PATH ?? '', HOME: home, TERM: 'vt100' },
  });
}
