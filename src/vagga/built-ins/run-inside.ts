import type { Containers } from '../build/workplace.ts';
import { builtContainer, fileVariables, startOf } from '../perform/start.ts';
import { type CommandKeys, runCommand } from '../run/command.ts';
import { defaultPath } from '../run/environment.ts';
import type { SharedNetwork } from '../run/shared-network.ts';
import type { BuiltInContext } from './built-in.ts';

/** Runs a command line in a container, like `_run`, and returns its exit code. Throws a Refusal. */
export async function runInside(
  { place, options, cwd }: BuiltInContext,
  containers: Containers,
  name: string,
  words: readonly string[],
  writeMode: CommandKeys['writeMode'],
  network: SharedNetwork | null = null,
): Promise<number> {
  const where = { place, containers, options, cwd };
  const built = await builtContainer(where, name);
  const start = startOf(where, built, {
    command: { ...asRoot, volumes: built.container.volumes, writeMode },
    words,
    path: defaultPath,
    fromFile: fileVariables(place.project.root, built),
    initialising: new Set(),
  });
  return runCommand(start, { network });
}

const asRoot: Omit<CommandKeys, 'volumes' | 'writeMode'> = {
  workDir: null,
  environ: new Map(),
  userId: 0,
  groupId: 0,
  supplementaryGids: [],
  externalUserId: null,
  isolateNetwork: false,
  passTcpSocket: null,
};
