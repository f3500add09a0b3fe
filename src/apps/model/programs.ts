// Finds the settings that belong to the name of a container.
import { appOfSandbox, parseInstance } from './names.ts';
import type { Program, Release } from './release.ts';
import { type AppsState, specOf } from './state.ts';

/** `name` is a process, a job or `prepare`. */
export function programIn(release: Release | undefined, name: string): Program | undefined {
  return name === 'prepare' ? release?.prepare : (release?.processes[name] ?? release?.jobs[name]);
}

export interface AppContainer {
  readonly app: string;
  readonly name: string;
  /** That of the container, or the serving one if the state no longer has it. */
  readonly release: Release | undefined;
}

/** Takes the names of lithos. Null: the container belongs to no app. */
export function appContainerOf(state: AppsState | null, sandbox: string, process: string): AppContainer | null {
  const [app, instance] = [appOfSandbox(sandbox), parseInstance(process)];
  if (app === null || instance === null) return null;
  const stored = state?.apps[app];
  const release = stored && (specOf(stored, instance.release) ?? specOf(stored, stored.release));
  return { app, name: instance.process, release };
}
