import type { Manifest } from '../manifest/manifest.ts';
import type { ProgramDraft } from './input.ts';

/** The variables PROCESS_HOST and PROCESS_PORT that the scheduler sets. */
export function addressVariables({ processes }: Manifest): readonly string[] {
  return processes
    .filter((process) => process.keys.port !== 'none' && !process.keys.once)
    .map(({ name }) => name.toUpperCase().replaceAll('-', '_'))
    .flatMap((prefix) => [`${prefix}_HOST`, `${prefix}_PORT`]);
}

/**
 * The variables PROCESS_HOST and PROCESS_PORT that the user sets for this program. Those of an image or of vagga.yaml do
 * not count: they are defaults for other places, such as localhost.
 */
export function ownAddresses({ declared, own, project, outdatedHosts, warn }: ProgramDraft): readonly string[] {
  if (declared.keys.defaultEnviron === false) return [];
  const { keys } = project.manifest;
  const names = addressVariables(project.manifest)
    .filter((name) => [declared.keys, keys, own].some(({ environ }) => environ?.has(name)))
    .sort();
  if (names.length === 0 || outdatedHosts.length === 0) return names;
  // An older leader would set the addresses again, so each election would restart the process.
  warn(
    `The address of a process replaces your value of ${names.join(' and ')}. ` +
      `Upgrade Stellwerk on ${outdatedHosts.join(', ')}, then deploy again.`,
  );
  return [];
}
