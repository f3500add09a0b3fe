import { VaggaRefusal } from '../base/refusal.ts';
import type { ContainerCommand } from '../config/command.ts';
import { containersOfVolumes } from '../config/references.ts';
import type { Start } from '../run/command.ts';
import { commandWords } from '../run/words.ts';
import { type Filling, fillVolumes } from './fill-volumes.ts';
import type { Perform, Performance } from './performance.ts';
import { type BuiltContainer, builtContainer, fileVariables, startOf } from './start.ts';

/** What a !Command and a child of a !Supervise have in common. */
export type RunsInContainer = Omit<ContainerCommand, 'network'>;

/** Builds the command's container and those of its volumes if necessary. Throws a VaggaRefusal. */
export async function builtFor(performance: Performance, command: RunsInContainer): Promise<BuiltContainer> {
  const built = await builtContainer(performance, command.container);
  await performance.containers.allReady(containersOfVolumes(command.volumes.values()));
  return built;
}

export interface ReadyCommand {
  readonly start: Start;
  readonly filling: Filling;
}

/**
 * Prepares a command for its start. `name` is the top-level command in vagga.yaml. `variables` override the command's
 * own. A numeric result is the exit code of a failed init-command. Throws a VaggaRefusal.
 */
export async function readyCommand(
  performance: Performance,
  perform: Perform,
  name: string,
  command: RunsInContainer,
  built: BuiltContainer,
  variables: ReadonlyMap<string, string>,
  args: readonly string[],
  filledBefore: ReadonlySet<string> = new Set(),
): Promise<ReadyCommand | number> {
  const { container } = built;
  const words = commandWords({ ...command, defaultShell: container.defaultShell }, args);
  if ('problem' in words) throw new VaggaRefusal('arguments', words.problem);
  const fromFile = fileVariables(performance.place.project.root, built);
  const volumes = new Map([...container.volumes, ...command.volumes]);
  const filling = await fillVolumes(performance, perform, name, command.container, volumes, filledBefore);
  if (typeof filling === 'number') return filling;
  const start = startOf(performance, built, {
    command: { ...command, volumes, environ: new Map([...command.environ, ...variables]) },
    words: words.words,
    fromFile,
    initialising: new Set([...filledBefore, ...filling.names]),
  });
  return { start, filling };
}
