// The files that the agent and nginx share. The template stellwerk/router uses the same names.
import { join } from 'node:path';
import type { HostSettings } from '../model/host-settings.ts';

/** Paths in the container of nginx. */
export const inContainer = { router: '/router', images: '/apps', empty: '/empty' } as const;

export const routerFolders = [
  'calm',
  'certificates',
  'files',
  'log',
  'passwords',
  'pause',
  'run',
  'samples',
  'tmp',
  'withheld',
] as const;

/**
 * `loaded.conf` is a copy of the configuration that nginx has read last. `processes.json` belongs to the change to a
 * new program (upgrade.ts). For `closing` and `open`, see calm.ts.
 */
type RouterEntry =
  | (typeof routerFolders)[number]
  | 'nginx.conf'
  | 'authorities.pem'
  | 'loaded.conf'
  | 'processes.json'
  | 'closing'
  | 'open';

export function routerPath({ state }: Pick<HostSettings, 'state'>, entry: RouterEntry): string {
  return join(state, 'router', entry);
}

/** Older lines are in the same path with `.1` appended. */
export function requestLogOf(settings: Pick<HostSettings, 'state'>, app: string): string {
  return join(routerPath(settings, 'log'), `${app}.log`);
}
