import { type Configuration, openConfiguration } from './configuration/configuration.ts';
import { troubleOf } from './decide/trouble.ts';
import { errorBoard } from './error-board.ts';
import { operationsOf } from './operations.ts';
import { startServices } from './services.ts';
import { startShell } from './shell.ts';
import type { Verwalter, VerwalterOptions } from './verwalter.ts';

export function startVerwalter(options: VerwalterOptions): Verwalter {
  const { peers, policy, storageDir } = options;
  const log = options.log ?? (() => {});
  const listeners = new Set<() => void>();
  let announced = '';

  const errors = errorBoard(log);
  const hooks = { configuration: () => configuration, errors, log, changed };
  const services = startServices(options, hooks);
  const shell = startShell(options, { ...hooks, services });
  const { renderer, timeTravel } = services;

  function changed(): void {
    const stamp = shell.stamp();
    const failed = renderer.status().failedRoles.length;
    const own = {
      schedule: stamp === null ? null : { ...stamp },
      errors: errors.all().size + failed,
      trouble: troubleOf(shell.state()),
    };
    const key = JSON.stringify(own);
    if (key !== announced) {
      announced = key;
      peers.announce(own);
    }
    for (const listener of listeners) listener();
  }

  // The node must not lead until it has loaded a scheduler.
  peers.mayLead(false);
  const configuration: Configuration = openConfiguration({
    configDir: options.configDir,
    library: policy.library,
    runner: services.runner,
    strictScheduler: options.strictScheduler ?? false,
    setError(kind, text, limit) {
      errors.set(kind, text, limit);
      changed();
    },
    tryOut: (next) => timeTravel.tryOut(next),
    onChange(reason) {
      shell.dispatch({ kind: 'changed', reason });
      // The new query.lua may return other roles.
      if (reason === 'scheduler') renderer.recheck();
    },
    onFiles() {
      timeTravel.filesChanged();
      renderer.recheck();
      changed();
    },
  });
  const unsubscribe = peers.onChange(shell.lookAtCluster);
  shell.lookAtCluster();
  changed();

  return {
    ...operationsOf({ policy, peers, storageDir, shell, services, configuration, errors, log }),
    onChange(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    async stop() {
      shell.stop();
      unsubscribe();
      configuration.stop();
      await services.stop();
    },
  };
}
