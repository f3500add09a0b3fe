import { expect, it } from 'vitest';
import { portWaitMs } from '../../src/apps/host/port-wait.ts';
import type { Release, ReleaseProcess } from '../../src/apps/model/release.ts';

it('waits only briefly for the port of a new process with a command if no process waits for it', () => {
  const checkCommand = { words: ['true'], intervalMs: 1000, timeoutMs: 1000, retries: 3 };
  const usual = { port: 'find', check: 'auto', volumes: [], after: ['db'] } as unknown as ReleaseProcess;
  const checked = { ...usual, checkCommand };
  const processes = { worker: checked, plain: usual, api: checked, web: { ...usual, after: ['api'] } };
  const history = { listens: undefined, isReady: false, isWatched: false };
  const waitOf = (name: keyof typeof processes) =>
    portWaitMs({ processes } as unknown as Release, name, processes[name], history);
  expect([waitOf('worker'), waitOf('plain'), waitOf('api')]).toEqual([500, 2000, 2000]);
});
