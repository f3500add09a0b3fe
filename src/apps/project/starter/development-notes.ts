import { developmentServerIn } from '../development-servers.ts';
import type { Procfile } from './procfile.ts';
import type { Lines } from './recipe.ts';

/** The user's own commands are kept. `instead` is the command that would be derived without them. */
export function developmentNotes({ processes }: Procfile, instead: string | undefined): Lines {
  return [...processes].map(([name, line]) => {
    const server = developmentServerIn(line);
    const advice = name === 'web' && instead !== undefined ? ` For production, write "${instead}" instead.` : '';
    return server !== undefined && `The command of ${name} starts a development server: ${server}.${advice}`;
  });
}
