// The instances that have volumes of an app.
import { usualStopMs } from '../../model/release.ts';
import { type AppState, containerName, type InstanceState, specOf, volumesOf } from '../../model/state.ts';

export interface Containers {
  readonly containers: readonly string[];
  /** The longest time that one of them may take to end. */
  readonly stopMs: number;
}

export function usersOf(app: AppState, volumes: readonly string[]): readonly (readonly [string, InstanceState])[] {
  return Object.entries(app.instances).filter(
    ([, instance]) =>
      !instance.finished &&
      instance.result === undefined &&
      volumesOf(app, instance).some((name) => volumes.includes(name)),
  );
}

/** Only those of processes, because a job cannot be interrupted and continued. */
export function containersOf(app: AppState | undefined, volumes: readonly string[]): Containers {
  if (app === undefined) return { containers: [], stopMs: 0 };
  const users = usersOf(app, volumes).filter(([, { kind }]) => kind === undefined);
  const times = users.map(([, { release, process }]) => specOf(app, release)?.processes[process]?.stopWithinMs ?? 0);
  return { containers: users.map(([name]) => containerName(app.name, name)), stopMs: Math.max(usualStopMs, ...times) };
}
